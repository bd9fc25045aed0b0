package bindings

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation"
)

// Options are the flags of the webhook.
type Options struct {
	certDir, bindAddress, service string
}

// AddFlags adds the flags.
func (o *Options) AddFlags(flags *pflag.FlagSet) {
	flags.StringVar(&o.certDir, "binding-webhook-cert-dir", "",
		"Directory with tls.crt, tls.key and, unless the certificate is self-signed, ca.crt. The leader registers the webhook for the "+
			"bindings of other schedulers as soon as these files exist. If empty, no binding is checked.")
	flags.StringVar(&o.bindAddress, "binding-webhook-bind-address", "127.0.0.1:0",
		"host:port on which the leader serves the webhook. With port 0, it chooses a free one.")
	flags.StringVar(&o.service, "binding-webhook-service", "",
		"namespace/name of a Service with the same port, which selects the label "+LeaderLabel+"=true. The leader sets that label on the pod "+
			"in the variable POD_NAME. If empty, the API server calls the bind address.")
}

// A route says how the API server reaches the leader through a Service.
type route struct {
	service types.NamespacedName
	pod     string
}

// Validate returns an error for the first invalid flag.
func (o *Options) Validate() error {
	if o.certDir == "" {
		if o.service != "" {
			return fmt.Errorf("--binding-webhook-service %q: needs --binding-webhook-cert-dir", o.service)
		}
		return nil
	}
	host, port, err := net.SplitHostPort(o.bindAddress)
	if err == nil {
		_, err = strconv.ParseUint(port, 10, 16)
	}
	if err != nil {
		return fmt.Errorf("--binding-webhook-bind-address %q: must be host:port: %w", o.bindAddress, err)
	}
	r := o.route()
	switch {
	case r == nil && (host == "" || net.ParseIP(host).IsUnspecified()):
		return fmt.Errorf("--binding-webhook-bind-address %q: must have a host that the API server can call, or set --binding-webhook-service", o.bindAddress)
	case r == nil:
		return nil
	case len(validation.IsDNS1123Label(r.service.Namespace)) > 0 || len(validation.IsDNS1123Label(r.service.Name)) > 0:
		return fmt.Errorf("--binding-webhook-service %q: must be namespace/name", o.service)
	case r.pod == "":
		return errors.New("POD_NAME: required with --binding-webhook-service: the name of the scheduler's pod")
	}
	return nil
}

// route returns nil if the API server calls the bind address.
func (o *Options) route() *route {
	if o.service == "" {
		return nil
	}
	namespace, name, _ := strings.Cut(o.service, "/")
	return &route{service: types.NamespacedName{Namespace: namespace, Name: name}, pod: os.Getenv("POD_NAME")}
}
