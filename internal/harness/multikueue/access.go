package multikueue

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"k8s.io/apimachinery/pkg/util/wait"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/certificates"
	"github.com/drover-sh/drover/internal/protocol/mtls"
)

// dispatcherID is the name in the dispatcher's certificate.
const dispatcherID = "training"

// access is the autoscaler's address, and the authority that issues its certificate and those of its clients.
type access struct {
	address   string
	dir       string
	authority *certificates.Authority
	// dispatcherTLS is set by dispatcher.
	dispatcherTLS configv1alpha1.ClientTLS
}

func newAccess(dir string) (a *access, err error) {
	a = &access{dir: filepath.Join(dir, "certificates")}
	if a.address, err = freeAddress(); err != nil {
		return nil, err
	}
	a.authority, err = certificates.NewAuthority(time.Now())
	return a, err
}

func (a *access) server() (configv1alpha1.ServerTLS, error) {
	files, err := a.issue(certificates.ForAutoscaler(fleetv1alpha1.SystemNamespace, "127.0.0.1"))
	return configv1alpha1.ServerTLS{CertFile: files.CertFile, KeyFile: files.KeyFile, ClientCAFile: files.CAFile}, err
}

func (a *access) manager(cluster string) (configv1alpha1.ClientTLS, error) {
	r, err := certificates.ForManager(cluster)
	if err != nil {
		return configv1alpha1.ClientTLS{}, err
	}
	return a.issue(r)
}

func (a *access) dispatcher() (configv1alpha1.ClientTLS, error) {
	r, err := certificates.ForDispatcher(dispatcherID)
	if err != nil {
		return configv1alpha1.ClientTLS{}, err
	}
	a.dispatcherTLS, err = a.issue(r)
	return a.dispatcherTLS, err
}

// describe calls the autoscaler as the dispatcher does.
func (a *access) describe(ctx context.Context, cluster string) (view *fleetpb.ClusterView, err error) {
	credentials, err := mtls.ClientCredentials(a.dispatcherTLS)
	if err != nil {
		return nil, err
	}
	conn, err := grpc.NewClient(a.address, grpc.WithTransportCredentials(credentials))
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	timeout := wait.PollUntilContextCancel(ctx, 100*time.Millisecond, true, func(ctx context.Context) (bool, error) {
		view, err = fleetpb.NewFleetDispatchClient(conn).Describe(ctx, &fleetpb.DescribeRequest{ClusterId: cluster})
		return status.Code(err) != codes.Unavailable, nil
	})
	return view, errors.Join(timeout, err)
}

// issue writes a certificate with its key and authority, and returns the files.
func (a *access) issue(r certificates.Request) (files configv1alpha1.ClientTLS, err error) {
	secret, err := a.authority.Issue(r, fleetv1alpha1.SystemNamespace, time.Now(), certificates.Validity)
	if err != nil {
		return files, err
	}
	dir := filepath.Join(a.dir, r.Secret, r.Name)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return files, err
	}
	for file, content := range secret.Data {
		if err := os.WriteFile(filepath.Join(dir, file), content, 0o600); err != nil {
			return files, err
		}
	}
	return configv1alpha1.ClientTLS{CAFile: filepath.Join(dir, "ca.crt"), CertFile: filepath.Join(dir, "tls.crt"), KeyFile: filepath.Join(dir, "tls.key")}, nil
}
