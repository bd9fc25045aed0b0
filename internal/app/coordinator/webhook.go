package coordinator

import (
	"crypto/x509"
	"fmt"
	"io"
	"os"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/yaml"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/controllers/watchgroup"
)

// WriteWebhook reads a list of WatchGroups, as printed by kubectl, and writes their MutatingWebhookConfiguration, which calls the coordinator in a
// namespace. caFile, which may be empty, has the authority of the webhook's certificate. Invalid WatchGroups are left out, and returned as an error.
func WriteWebhook(in io.Reader, out io.Writer, namespace, caFile string) error {
	to := admissionregistrationv1.WebhookClientConfig{Service: &admissionregistrationv1.ServiceReference{
		Namespace: namespace, Name: LeaseName, Path: ptr.To(watchgroup.WebhookPath),
	}}
	if caFile != "" {
		var err error
		if to.CABundle, err = os.ReadFile(caFile); err != nil {
			return fmt.Errorf("--ca-file: %w", err)
		}
		if !x509.NewCertPool().AppendCertsFromPEM(to.CABundle) {
			return fmt.Errorf("--ca-file: %s holds no certificate", caFile)
		}
	}
	groups, err := readGroups(in)
	if err != nil {
		return fmt.Errorf("reading WatchGroups: %w", err)
	}
	config, refused := watchgroup.WebhookConfiguration(groups, to)
	text, err := yaml.Marshal(config)
	if err != nil {
		return err
	}
	if _, err := out.Write(text); err != nil {
		return err
	}
	return refused
}

func readGroups(in io.Reader) ([]lbv1alpha1.WatchGroup, error) {
	data, err := io.ReadAll(in)
	if err != nil {
		return nil, err
	}
	var list lbv1alpha1.WatchGroupList
	if err := yaml.UnmarshalStrict(data, &list); err != nil {
		return nil, err
	}
	if !strings.HasSuffix(list.Kind, "List") { // if kubectl has failed, the input is empty, and the output would have no rules
		return nil, fmt.Errorf("kind: %q: must be List", list.Kind)
	}
	return list.Items, nil
}
