package membership

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"time"

	"k8s.io/apimachinery/pkg/util/validation"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding/history"
)

// Options name the group and the member. Only WatchGroup is needed in a Pod that has POD_NAME,
// POD_NAMESPACE and POD_UID in its environment.
type Options struct {
	// WatchGroup is the name of the group.
	WatchGroup string
	// Namespace is that of the group; by default the value of POD_NAMESPACE, or else that of the service account.
	Namespace string
	// Member is the process's name in the group. It must be unique, and should be the same after a restart; by
	// default the Pod's name, or else the name of the host. In a Pod it must be the Pod's name.
	Member string
	// Pod is where the process runs; by default POD_NAME, POD_UID and CONTAINER_NAME. It may be empty.
	Pod Pod
	// Address is the host:port at which other members reach this one. They read it from Member.Peers.
	Address string
	// Weight is the member's share relative to the others', at most 1000; zero means 1.
	Weight int
	// LeaveTimeout is how long a leaving member waits until others own its Virtual Nodes; zero means 10 s. If it is
	// negative, the member does not leave: its Lease expires, as after a crash.
	LeaveTimeout time.Duration
	// Record, if set, records what the member does, for checks by internal/sharding/history. It is called under the member's
	// lock and by several goroutines: it must be quick and safe for concurrent use, and must not call this package.
	Record func(history.Record)
}

// A Pod is where a member runs.
type Pod struct {
	Name, UID, Container string
}

const (
	defaultLeaveTimeout  = 10 * time.Second
	serviceAccountFolder = "/var/run/secrets/kubernetes.io/serviceaccount/"
)

// WithDefaults returns the options with defaults from the environment.
func (o Options) WithDefaults() Options {
	o.Pod.Name = cmp.Or(o.Pod.Name, os.Getenv("POD_NAME"))
	o.Pod.UID = cmp.Or(o.Pod.UID, os.Getenv("POD_UID"))
	o.Pod.Container = cmp.Or(o.Pod.Container, os.Getenv("CONTAINER_NAME"))
	o.Namespace = cmp.Or(o.Namespace, os.Getenv("POD_NAMESPACE"))
	if o.Namespace == "" {
		if ns, err := os.ReadFile(serviceAccountFolder + "namespace"); err == nil {
			o.Namespace = string(ns)
		}
	}
	o.Member = cmp.Or(o.Member, o.Pod.Name)
	if o.Member == "" {
		if host, err := os.Hostname(); err == nil {
			o.Member = host
		}
	}
	o.LeaveTimeout = cmp.Or(o.LeaveTimeout, defaultLeaveTimeout)
	return o
}

// Validate returns all errors, joined.
func (o Options) Validate() error {
	var errs []error
	check := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	for _, fault := range validation.IsDNS1123Label(o.WatchGroup) {
		check(false, "WatchGroup: %q: %s", o.WatchGroup, fault)
	}
	if o.Namespace == "" {
		check(false, "Namespace: empty: set it, or the environment variable POD_NAMESPACE, to the namespace of the WatchGroup")
	} else {
		for _, fault := range validation.IsDNS1123Label(o.Namespace) {
			check(false, "Namespace: %q: %s", o.Namespace, fault)
		}
	}
	for _, fault := range validation.IsDNS1123Subdomain(o.Member) {
		check(false, "Member: %q: %s", o.Member, fault)
	}
	check(len(o.Member) <= lbv1alpha1.MaxMemberLength, "Member: %q is longer than %d characters", o.Member, lbv1alpha1.MaxMemberLength)
	check(o.Pod.Name == "" || o.Member == o.Pod.Name, "Member: %q is not the name of the Pod, %q", o.Member, o.Pod.Name)
	check(o.Weight >= 0 && o.Weight <= lbv1alpha1.MaxWeight, "Weight: %d is not between 0 and %d", o.Weight, lbv1alpha1.MaxWeight)
	return errors.Join(errs...)
}
