package podgroups

import (
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/klog/v2"

	"github.com/drover-sh/drover/demand"
)

func TestDeprecatedNewForClientsReadsGroups(t *testing.T) {
	client := fakeClient(func(v schema.GroupVersionResource) bool { return v == Coscheduling }, coscheduling("g", int64(8), nil))
	c := NewForClients(client, nil, klog.Background())
	run(t, c)
	until(t, c, labelled("g"), demand.GroupFacts{MinCount: 8})
}
