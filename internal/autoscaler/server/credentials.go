package server

import (
	"errors"
	"fmt"

	"google.golang.org/grpc/credentials"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/protocol/mtls"
)

// credentialsOf returns the credentials of the gRPC server. If there are other replicas, it also returns the credentials for calls to them.
func credentialsOf(cfg *configv1alpha1.AutoscalerConfiguration, hasReplicas bool) (server, replica credentials.TransportCredentials, err error) {
	server, err = mtls.ServerCredentials(cfg.TLS)
	if err != nil || !hasReplicas {
		return server, nil, err
	}
	replica, err = mtls.ReplicaCredentials(cfg.TLS)
	if errors.Is(err, mtls.ErrUnsuitable) {
		alone := "autoscaler.standby=false"
		if cfg.Sharding.Enabled {
			alone = "autoscaler.sharded=false and " + alone
		}
		err = fmt.Errorf("%w. Issue a new certificate, as with `make certs`, or run one replica: in the chart, set %s", err, alone)
	}
	return server, replica, err
}
