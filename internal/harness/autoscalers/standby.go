package autoscalers

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	coordinationv1 "k8s.io/api/coordination/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/harness/controlplane"
)

// StartWithStandby is Start for replicas that elect a leader, with the state in the API server. They have only the rights that the chart
// gives for that. AddReplica adds them.
func StartWithStandby(t testing.TB, clusters int) *Fleet {
	t.Helper()
	f := startCommon(t, clusters)
	f.State = stateVia(f.cp.Kubeconfig())
	root, err := controlplane.RepositoryRoot()
	f.must(err)
	kubectl, err := controlplane.Binary("kubectl")
	f.must(err)
	apply := exec.CommandContext(t.Context(), kubectl, "create", "--kubeconfig", f.cp.Kubeconfig(),
		"-f", "autoscaler/service_account.yaml", "-f", "standby", "-f", "autoscaler-state")
	apply.Dir = filepath.Join(root, "manifests", "chart")
	if out, err := apply.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return f
}

func stateVia(kubeconfig string) string {
	return "kubernetes://" + namespace + "/autoscaler?kubeconfig=" + kubeconfig
}

// AddReplica adds a replica that does not run yet.
func (f *Fleet) AddReplica(name string) *Replica {
	f.t.Helper()
	rights, err := f.cp.KubeconfigForServiceAccount(f.t.Context(), namespace, "drover-autoscaler")
	f.must(err)
	return f.newReplica(name, rights)
}

// State returns the URL at which the replica reaches the state in the API server.
func (r *Replica) State() string { return stateVia(r.kubeconfig) }

// RunAlone starts a replica without an election. previousState may be empty.
func (f *Fleet) RunAlone(r *Replica, state, previousState string) {
	f.t.Helper()
	f.run(r, fmt.Sprintf("state: %q\npreviousState: %q", state, previousState))
}

// RunAsCandidate starts a replica that takes part in the election.
func (f *Fleet) RunAsCandidate(r *Replica) {
	f.t.Helper()
	f.run(r, fmt.Sprintf("state: %q\nstandby: {enabled: true, namespace: %s, kubeconfig: %q, address: %q, leaseDuration: %s, renewDeadline: %s, retryPeriod: 500ms}",
		r.State(), namespace, r.kubeconfig, r.Address, LeaseDuration, LeaseDuration*2/3))
}

// StopReplica stops a replica gracefully.
func (f *Fleet) StopReplica(r *Replica) {
	f.t.Helper()
	f.must(r.process.Stop(waitTimeout))
}

// Leader waits until a replica other than except holds the Lease, and returns it. except may be nil.
func (f *Fleet) Leader(except *Replica) (leader *Replica) {
	f.t.Helper()
	f.Eventually("a replica leads", func(ctx context.Context) error {
		var lease coordinationv1.Lease
		if err := f.client.Get(ctx, client.ObjectKey{Namespace: namespace, Name: "drover-autoscaler"}, &lease); err != nil {
			return err
		}
		holder := ptr.Deref(lease.Spec.HolderIdentity, "")
		for _, r := range f.Replicas {
			if r != except && strings.HasSuffix(holder, "@"+r.Address) {
				leader = r
				return nil
			}
		}
		return fmt.Errorf("the holder is %q", holder)
	})
	return leader
}

// Depose causes one of Faults in the leader until a standby leads. Then it waits until the process has ended, and does not start it again.
func (f *Fleet) Depose(r *Replica, fault string) {
	f.t.Helper()
	f.during(r, fault, func() { f.Leader(r) })
	f.Eventually(r.Name+" has ended", func(context.Context) error {
		if r.process.Running() {
			return errors.New("it runs without the Lease")
		}
		return nil
	})
}

var stateRequests = regexp.MustCompile(`(?m)^apiserver_request_total\{.*resource="stateobjects".*verb="(\w+)".*\} (\d+)$`)

// StateRequests returns how many requests for StateObjects the API server has answered, by verb.
func (f *Fleet) StateRequests() map[string]int {
	f.t.Helper()
	clients, err := f.cp.Clientset()
	f.must(err)
	metrics, err := clients.Discovery().RESTClient().Get().AbsPath("/metrics").DoRaw(f.t.Context())
	f.must(err)
	counts := map[string]int{}
	for _, match := range stateRequests.FindAllStringSubmatch(string(metrics), -1) {
		n, err := strconv.Atoi(match[2])
		f.must(err)
		counts[match[1]] += n
	}
	return counts
}
