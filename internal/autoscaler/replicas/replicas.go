// Package replicas decides which replica of the autoscaler owns a cluster. With sharding, the replicas are members of a WatchGroup without
// resources: the hash of a cluster's id is its Virtual Node. With a standby, the holder of a Lease owns all clusters.
//
// A standby only forwards calls, and loads the state when it is elected. A takeover is then a restart, which has to be safe anyway: a machine is
// stored before it is launched, and the new leader's first save locks the old one out. The cost is that a takeover includes the start of the
// provider. Shards are not the default, as they need the coordinator, and two active replicas could judge a NodePool differently.
//
// Start reading at Join.
package replicas

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"

	"github.com/prometheus/client_golang/prometheus"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coordinationclient "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/autoscaler/ownership"
	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/membership"
)

type group = membership.Member

// member implements ownership.Replicas.
type member struct {
	*group
}

// Member implements ownership.Replicas.
func (m member) Member() string { return m.Name() }

// Join returns a member of the configured WatchGroup or a candidate for the Lease; nil if sharding and standby are off. Errors name the field.
func Join(cfg *configv1alpha1.AutoscalerConfiguration) (ownership.Replicas, error) {
	switch {
	case cfg.Sharding.Enabled:
		return joinGroup(cfg.Sharding, cfg.ListenAddress)
	case cfg.Standby.Enabled:
		return joinElection(cfg.Standby, cfg.ListenAddress)
	}
	return nil, nil
}

func restConfig(kubeconfig string) (*rest.Config, error) {
	if kubeconfig == "" {
		return rest.InClusterConfig()
	}
	return clientcmd.BuildConfigFromFlags("", kubeconfig)
}

// ownAddress returns where other replicas reach this one.
func ownAddress(configured, listenAddress string) (string, error) {
	if configured != "" {
		return configured, nil
	}
	host := os.Getenv("POD_IP")
	_, port, err := net.SplitHostPort(listenAddress)
	if err != nil || host == "" {
		return "", errors.New(`"": required where the variable POD_IP is not set`)
	}
	return net.JoinHostPort(host, port), nil
}

func joinElection(s configv1alpha1.AutoscalerStandby, listenAddress string) (ownership.Replicas, error) {
	config, err := restConfig(s.Kubeconfig)
	if err != nil {
		return nil, fmt.Errorf("standby.kubeconfig: %q: %w", s.Kubeconfig, err)
	}
	address, err := ownAddress(s.Address, listenAddress)
	if err != nil {
		return nil, fmt.Errorf("standby.address: %w", err)
	}
	pod := membership.Options{Namespace: s.Namespace}.WithDefaults()
	if pod.Namespace == "" {
		return nil, errors.New(`standby.namespace: "": required outside of a pod`)
	}
	config.QPS = -1                               // retryPeriod sets the rate
	config.Timeout = s.RenewDeadline.Duration / 2 // so that a renewal is tried again after a request without an answer
	client, err := coordinationclient.NewForConfig(rest.AddUserAgent(config, "drover-autoscaler"))
	if err != nil {
		return nil, fmt.Errorf("standby.kubeconfig: %q: %w", s.Kubeconfig, err)
	}
	lock := &resourcelock.LeaseLock{LeaseMeta: metav1.ObjectMeta{Namespace: pod.Namespace, Name: s.Lease}, Client: client,
		LockConfig: resourcelock.ResourceLockConfig{Identity: pod.Member + "@" + address}}
	e, err := newElection(lock, s, clock.RealClock{})
	if err != nil {
		return nil, fmt.Errorf("standby: %w", err)
	}
	return e, nil
}

func joinGroup(s configv1alpha1.AutoscalerSharding, listenAddress string) (ownership.Replicas, error) {
	config, err := restConfig(s.Kubeconfig)
	if err != nil {
		return nil, fmt.Errorf("sharding.kubeconfig: %q: %w", s.Kubeconfig, err)
	}
	s.Address, err = ownAddress(s.Address, listenAddress)
	if err != nil {
		return nil, fmt.Errorf("sharding.address: %w", err)
	}
	m, err := membership.New(membership.Options{
		WatchGroup: s.WatchGroup, Namespace: s.Namespace, Member: s.Member, Address: s.Address, LeaveTimeout: s.LeaveTimeout.Duration,
	}, rest.AddUserAgent(config, "drover-autoscaler"), nil, nil, ctrl.Log.WithName("sharding"), true)
	if err != nil {
		return nil, fmt.Errorf("sharding: %w", err)
	}
	if n := len(m.Spec.Resources); n > 0 {
		return nil, fmt.Errorf("sharding.watchGroup: %s has %d resources, and must have none", m.Group(), n)
	}
	return member{group: m}, nil
}

// Register implements ownership.Replicas.
func (member) Register(registry prometheus.Registerer) error {
	return membership.RegisterMetrics(registry)
}

// Owned implements ownership.Replicas.
func (m member) Owned() ([]ownership.Ownership, <-chan struct{}) {
	shares, changed := m.group.Owned()
	var ownerships []ownership.Ownership
	for _, share := range shares {
		ownerships = append(ownerships, ownership.Ownership{No: uint64(share.Epoch), Has: func(cluster string) bool { return share.VNs.Has(m.VirtualNodeOf(cluster)) }})
	}
	return ownerships, changed
}

// Owner implements ownership.Replicas.
func (m member) Owner(cluster string) string {
	vn := m.VirtualNodeOf(cluster)
	for name, slice := range m.Peers() {
		if name != m.Name() && slice.Owned.Has(vn) {
			return slice.Status.Address
		}
	}
	return ""
}

// Do implements ownership.Replicas.
func (m member) Do(ctx context.Context, cluster string, ownership uint64, work func(context.Context) error) error {
	w, err := m.Begin(cluster)
	if err != nil {
		return err
	}
	defer w.End()
	if uint64(w.Epoch) != ownership {
		return sharding.ErrNotOwned
	}
	return w.Send(ctx, work)
}
