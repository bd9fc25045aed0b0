package admission

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
)

func TestTheMessageNamesALabelOfTheTopologyThatNoOfferingHas(t *testing.T) {
	const note = "its topology needs the node label rack, which no offering has"
	for name, c := range map[string]struct {
		w *kueue.Workload
		// ofOffering are the racks of the offering, and ofNode the labels of a node that was launched.
		ofOffering, ofNode []string
		named              bool
	}{
		"a required level":           {w: inOneRack("w", 2), named: true},
		"a level of the flavor":      {w: reservedFor("w", 2, 0), named: true},
		"a node lacks it, too":       {w: reservedFor("w", 2, 0), ofNode: []string{"other", "a"}, named: true},
		"the offering has it":        {w: inOneRack("w", 2), ofOffering: []string{"a", "b"}},
		"the cloud adds it to nodes": {w: reservedFor("w", 2, 0), ofNode: []string{"rack", "a"}},
	} {
		t.Run(name, func(t *testing.T) {
			levels := []kueue.TopologyLevel{{NodeLabel: "rack"}, {NodeLabel: corev1.LabelHostname}}
			l := newTimeline(t, provisionMode, exact, 4, &kueue.Topology{ObjectMeta: metav1.ObjectMeta{Name: "racks"}, Spec: kueue.TopologySpec{Levels: levels}})
			flavor := &kueue.ResourceFlavor{ObjectMeta: metav1.ObjectMeta{Name: "gpu"}}
			l.update(flavor, func() { flavor.Spec.TopologyName = new(kueue.TopologyReference("racks")) })
			if c.ofOffering != nil {
				l.hint(atomicInRacks(c.ofOffering...))
			}
			if c.ofNode != nil {
				l.ready(1, c.ofNode...)
			}
			l.submit(c.w)
			l.acknowledge()
			for _, wait := range []time.Duration{0, settle, settle} {
				l.after(wait)
				message := l.workload("w").Status.AdmissionChecks[0].Message
				if strings.Contains(message, note) != c.named || (c.named && !strings.Contains(message, "unknown, as no offering has the label rack")) {
					t.Fatalf("want the label to be named: %t; the message is %q", c.named, message)
				}
			}
		})
	}
}

func TestTheMessageNamesAStuckLaunchThatHoldsIdleNodes(t *testing.T) {
	l := newTimeline(t, defaultSpec, unknown, 1e6)
	l.submit(reservedFor("large", 4, 0))
	l.acknowledge()
	l.ready(3)
	l.count(0)
	l.after(time.Minute)
	l.submit(reservedFor("small", 1, 0))
	l.expect("small", kueue.CheckStatePending, "the launch of another workload holds idle nodes, until 2026-03-01T12:10:00Z")
	l.expect("small", kueue.CheckStatePending, "its start is unknown, as the launch of another workload holds nodes")
}
