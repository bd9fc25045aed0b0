package bench

import (
	"context"
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/controllers/sharded"
	"github.com/drover-sh/drover/test/chaos/recording"
)

// A short Lease, so that members are replaced fast. The time beyond the Lease does not depend on it.
var shortLease = lbv1alpha1.LeaseParameters{
	LeaseDuration: &metav1.Duration{Duration: 6 * time.Second}, RenewDeadline: &metav1.Duration{Duration: 3 * time.Second},
	RetryPeriod: &metav1.Duration{Duration: 500 * time.Millisecond}, RequestTimeout: &metav1.Duration{Duration: 2 * time.Second},
}

// beat is the interval in which each object is reconciled. Shorter gaps cannot be measured.
const beat = 100 * time.Millisecond

// BenchmarkLeaveAndCrash runs three members, which reconcile each of 200 Parents ten times per second. In each round it ends a
// member in three ways, and starts a new one each time. The results are p50, p99 and maximum over all objects and rounds, in ms:
//
//   - leave: the member is stopped. Time from the last reconcile of the old owner to the first one of the new owner;
//   - crash: the member is killed. The same time, with a Lease of 6 s. crash-over-lease-max is the time from the kill, minus the Lease;
//   - seen: the member is killed, and the status of its Pod shows this. Time from the update of the status to the first reconcile.
//
// Up to 100 ms of each are the interval of the reconciles.
func BenchmarkLeaveAndCrash(b *testing.B) {
	rounds := size("DROVER_BENCH_ROUNDS", 4)
	r := startSharded(b, rigOptions{virtualNodes: 1000, lease: shortLease})
	r.populate(200, true)
	d := &departures{shardedRig: r, last: make(map[string]reconciled)}
	r.note(func() { r.beats = d.take })
	for range 3 {
		d.newMember()
	}
	r.quiet(3)
	for b.Loop() {
		var leave, crash, over, seen []float64
		for range rounds {
			d.depart(func(m *rigMember, _ string) { go m.process.Stop(30 * time.Second) })
			for _, t := range d.takeovers {
				leave = append(leave, ms(t.first-t.last))
			}
			killed := d.depart(func(m *rigMember, _ string) { _ = m.process.Kill() })
			for _, t := range d.takeovers {
				crash = append(crash, ms(t.first-t.last))
				over = append(over, ms(t.first-killed-shortLease.LeaseDuration.Duration))
			}
			var told time.Duration
			d.depart(func(m *rigMember, name string) {
				_ = m.process.Kill()
				told = recording.Now()
				d.podEnded(name)
			})
			for _, t := range d.takeovers {
				seen = append(seen, ms(t.first-told))
			}
		}
		for name, values := range map[string][]float64{"leave": leave, "crash": crash, "seen": seen} {
			b.ReportMetric(percentile(values, 50), name+"-p50-ms")
			b.ReportMetric(percentile(values, 99), name+"-p99-ms")
			b.ReportMetric(percentile(values, 100), name+"-max-ms")
		}
		b.ReportMetric(percentile(over, 100), "crash-over-lease-max-ms")
	}
}

// A reconciled is the last reconcile of an object.
type reconciled struct {
	member string
	end    time.Duration
}

// A takeover has the end of the old owner's last reconcile and the start of the new owner's first one.
type takeover struct {
	from        string
	last, first time.Duration
}

type departures struct {
	*shardedRig
	members   []string // the oldest first
	born      int
	last      map[string]reconciled // by object; protected by the rig's lock, like the next fields
	takeovers []takeover
}

// take records a reconcile.
func (d *departures) take(m message) {
	if last := d.last[m.Object]; last.member != m.Member && last.member != "" {
		d.takeovers = append(d.takeovers, takeover{last.member, last.end, m.Start})
	}
	d.last[m.Object] = reconciled{m.Member, m.At}
}

// newMember starts a member with a Pod.
func (d *departures) newMember() {
	d.b.Helper()
	d.born++
	name := fmt.Sprintf("member-%d", d.born)
	p := pod(name, list("1", "1Gi"), "some-node")
	p.Labels = map[string]string{lbv1alpha1.LabelWatchGroup: groupName}
	if err := d.client.Create(context.Background(), p); err != nil {
		d.b.Fatal(err)
	}
	d.members = append(d.members, name)
	d.join(memberConfig{
		Name: name, QPS: -1, Workers: 5, Beat: beat,
		Pod: sharded.Pod{Name: name, UID: string(p.UID), Container: p.Spec.Containers[0].Name},
	})
}

// depart removes the oldest member, waits until others have reconciled all of its objects, and starts a new member. It returns
// the time of the removal.
func (d *departures) depart(remove func(*rigMember, string)) time.Duration {
	d.b.Helper()
	name := d.members[0]
	d.members = d.members[1:]
	d.until(name+" has objects", func() bool {
		for _, l := range d.last {
			if l.member == name {
				return true
			}
		}
		return false
	})
	var m *rigMember
	d.note(func() {
		m = d.shardedRig.members[name]
		d.takeovers = nil
	})
	at := recording.Now()
	remove(m, name)
	d.until("others have the objects of "+name, func() bool {
		for _, l := range d.last {
			if l.member == name {
				return false
			}
		}
		return true
	})
	var found []takeover
	d.note(func() {
		for _, t := range d.takeovers {
			if t.from == name { // not from another member, because of a recent handoff
				found = append(found, t)
			}
		}
	})
	d.quiet(2)
	<-m.process.Done()
	d.newMember()
	d.quiet(3)
	d.note(func() { d.takeovers = found })
	if len(found) == 0 {
		d.b.Fatalf("%s had no objects", name)
	}
	return at
}

// podEnded sets the status of a Pod like kubelet after the end of a container.
func (d *departures) podEnded(name string) {
	d.b.Helper()
	p := &corev1.Pod{}
	key := client.ObjectKey{Namespace: namespace, Name: name}
	if err := d.client.Get(context.Background(), key, p); err != nil {
		d.b.Fatal(err)
	}
	patch := client.MergeFrom(p.DeepCopy())
	p.Status.ContainerStatuses = []corev1.ContainerStatus{{
		Name: p.Spec.Containers[0].Name,
		State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{
			ExitCode: 137, FinishedAt: metav1.NewTime(time.Now()),
		}},
	}}
	if err := d.client.Status().Patch(context.Background(), p, patch); err != nil {
		d.b.Fatal(err)
	}
}
