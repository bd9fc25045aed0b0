package fleetclient

import (
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/go-logr/logr"
	"google.golang.org/grpc"
	grpcbackoff "google.golang.org/grpc/backoff"
	"google.golang.org/grpc/keepalive"
	"k8s.io/apimachinery/pkg/util/wait"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/protocol"
	"github.com/drover-sh/drover/internal/protocol/mtls"
)

const (
	// keepaliveTime is after how long without a message the client pings the server. The autoscaler sends heartbeats more often.
	keepaliveTime = 15 * time.Second
	// keepaliveTimeout is how long the client waits for the response before it reconnects.
	keepaliveTimeout = 5 * time.Second
)

// Dial returns a connection to the autoscaler, which need not be reachable yet. Only an invalid configuration is an error.
func Dial(cfg configv1alpha1.AutoscalerClient, more ...grpc.DialOption) (*grpc.ClientConn, error) {
	conn, err := mtls.NewClient(cfg.Address, cfg.TLS, append(more,
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff: grpcbackoff.Config{
				BaseDelay: cfg.BackoffBase.Duration, Multiplier: 1.6, Jitter: 0.2, MaxDelay: cfg.BackoffMax.Duration,
			},
			MinConnectTimeout: 5 * time.Second,
		}),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: keepaliveTime, Timeout: keepaliveTimeout}),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(protocol.MaxFeed)),
	)...)
	if err != nil {
		return nil, fmt.Errorf("autoscaler.%w", err)
	}
	return conn, nil
}

// ErrNotAcknowledged is the error of a call whose response has no acknowledgement.
var ErrNotAcknowledged = errors.New("the autoscaler did not acknowledge it")

// Outage handles consecutive failures of calls to the autoscaler: it logs the first one as an error, and returns the back-off after each. It is
// not safe for concurrent use.
type Outage struct {
	Log     logr.Logger
	Backoff wait.Backoff  // of a new outage
	current *wait.Backoff // nil while calls succeed
}

// NewOutage returns an Outage whose pauses have jitter: half of each is random, so that not all clusters reconnect at the same time.
func NewOutage(cfg configv1alpha1.AutoscalerClient, log logr.Logger) Outage {
	return Outage{Log: log, Backoff: wait.Backoff{
		Duration: cfg.BackoffBase.Duration / 2, Cap: cfg.BackoffMax.Duration / 2, Factor: 2, Jitter: 1, Steps: math.MaxInt}}
}

// Failed returns the pause after one more failure.
func (o *Outage) Failed(err error, consequence string) time.Duration {
	if o.current != nil {
		pause := o.current.Step()
		o.Log.V(1).Info("The autoscaler is still unavailable", "error", err.Error(), "retryIn", pause)
		return pause
	}
	o.current = new(o.Backoff)
	pause := o.current.Step()
	o.Log.Error(err, "The autoscaler is unavailable or refuses the call; "+consequence, "retryIn", pause)
	return pause
}

// Succeeded ends the outage, if there is one.
func (o *Outage) Succeeded() {
	if o.current != nil {
		o.Log.Info("The autoscaler is available again")
	}
	o.current = nil
}
