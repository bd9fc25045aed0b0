package integration

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strconv"
	"sync"
	"testing"

	"google.golang.org/protobuf/proto"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	rpc "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
)

// documentsServer is an autoscaler that implements only the original specification: it accepts roll-ups and has no feed.
type documentsServer struct {
	rpc.UnimplementedInfrastructureAutoscalerServer

	mu   sync.Mutex
	last *rpc.ClusterCapacityNeeds
	most int // bytes of the largest message
}

func (s *documentsServer) UpdateClusterNeeds(
	_ context.Context, needs *rpc.ClusterCapacityNeeds,
) (*rpc.Acknowledgement, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.last = needs
	s.most = max(s.most, proto.Size(needs))
	return &rpc.Acknowledgement{Acknowledged: true}, nil
}

// total returns the number of rows of the last message, and the sum of their counts.
func (s *documentsServer) total() (rows, count, most int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, n := range s.last.GetNeeds() {
		count += int(n.Count)
	}
	return len(s.last.GetNeeds()), count, s.most
}

// 10,000 requests with 20 profiles are 20 rows and at most 4 KiB, and each request is acknowledged once. The autoscaler
// implements only the original specification. DROVER_REQUESTS sets another number.
func TestStoryRollUpOfTenThousand(t *testing.T) {
	const shapes = 20
	total, err := strconv.Atoi(cmp.Or(os.Getenv("DROVER_REQUESTS"), "10000"))
	if err != nil || total <= 0 || total%1000 != 0 {
		t.Fatalf("DROVER_REQUESTS: %q is not a positive multiple of 1000", os.Getenv("DROVER_REQUESTS"))
	}
	server := &documentsServer{}
	address := serveRollUps(t, server)

	ns := namespace(t, "ten-thousand")
	f := startFleet(t, fleetOptions{
		without: []string{"autoscaler", "scheduler"},
		manager: func(c *configv1alpha1.ManagerConfiguration) {
			c.Autoscaler.Address = address
			c.Autoscaler.TLS = configv1alpha1.ClientTLS{Insecure: true}
		},
	})
	inParallel(t, total, func(i int) error { return env.client.Create(t.Context(), shapedRequest(ns, i, i%shapes)) })
	eventually(t, "a roll-up carries all requests", func(context.Context) (bool, string) {
		rows, count, most := server.total()
		return rows == shapes && count == total, fmt.Sprintf("%d rows, %d requests, %d bytes", rows, count, most)
	})
	rows, _, most := server.total()
	t.Logf("%d requests of %d shapes: %d rows, at most %d bytes", total, shapes, rows, most)
	if most > 4096 {
		t.Errorf("the largest roll-up has %d bytes on the wire, want at most 4096", most)
	}
	// Read the manager's metric first, because listing ten thousand objects repeatedly is slow.
	const writes = `drover_rollup_acknowledgements_total{result="success"}`
	token := scraperToken(t)
	for want := 1000; want <= total; want += 1000 { // in steps, so that a slow machine does not time out
		eventually(t, fmt.Sprint(want, " acknowledgements are written"), func(ctx context.Context) (bool, string) {
			value, _, err := f.metric(ctx, "manager", token, writes)
			return value >= float64(want), fmt.Sprint(value, err)
		})
	}
	var all fleetv1alpha1.CapacityRequestList
	if failure := list(t.Context(), &all, client.InNamespace(ns)); failure != "" || len(all.Items) != total {
		t.Fatalf("%d requests %s", len(all.Items), failure)
	}
	for _, r := range all.Items {
		if r.Status.Phase != fleetv1alpha1.CapacityRequestAcknowledged {
			t.Fatalf("request %s is %q", r.Name, r.Status.Phase)
		}
	}
	eventually(t, "the manager answers", func(ctx context.Context) (bool, string) {
		value, _, err := f.metric(ctx, "manager", token, writes)
		if err == nil && value != float64(total) {
			t.Errorf("%v acknowledgements for %d requests, want one for each", value, total)
		}
		return err == nil, fmt.Sprint(err)
	})

	// Delete one object at a time: a single request for all would exceed the API server's time-out of a minute.
	inParallel(t, total, func(i int) error { return env.client.Delete(t.Context(), &all.Items[i]) })
	eventually(t, "a roll-up has no requests", func(context.Context) (bool, string) {
		rows, count, _ := server.total()
		return rows == 0, fmt.Sprintf("%d rows, %d requests", rows, count)
	})
}

// inParallel calls do for 0 to n-1.
func inParallel(t *testing.T, n int, do func(i int) error) {
	t.Helper()
	indices := make(chan int)
	errs := make(chan error, 32)
	for range cap(errs) {
		go func() {
			var failure error
			for i := range indices {
				if failure == nil {
					failure = do(i)
				}
			}
			errs <- failure
		}()
	}
	for i := range n {
		indices <- i
	}
	close(indices)
	for range cap(errs) {
		if err := <-errs; err != nil {
			t.Fatal(err)
		}
	}
}

// shapedRequest returns request number i, with one of 20 realistic profiles.
func shapedRequest(ns string, i, shape int) *fleetv1alpha1.CapacityRequest {
	requests := fleetv1alpha1.ResourceList{
		corev1.ResourceCPU:    *resource.NewQuantity(int64(1+shape), resource.DecimalSI),
		corev1.ResourceMemory: *resource.NewQuantity(int64(1+shape)<<30, resource.BinarySI),
	}
	spec := fleetv1alpha1.CapacityRequestSpec{Priority: int32(shape%3) * 1000}
	if shape%2 == 0 {
		requests["nvidia.com/gpu"] = resource.MustParse("8")
		spec.Tolerations = []corev1.Toleration{{Key: "nvidia.com/gpu", Operator: corev1.TolerationOpExists}}
	}
	if shape%4 == 1 {
		spec.Requirements = []fleetv1alpha1.NodeSelectorRequirement{{
			Key: corev1.LabelTopologyZone, Operator: corev1.NodeSelectorOpIn, Values: []string{"zone-a", "zone-b"},
		}}
	}
	if shape%5 == 0 {
		spec.TopologySpread = []fleetv1alpha1.TopologySpread{{
			TopologyKey: corev1.LabelTopologyZone, MaxSkew: 1, WhenUnsatisfiable: corev1.DoNotSchedule,
		}}
	}
	spec.Resources.Requests = requests
	return &fleetv1alpha1.CapacityRequest{
		ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: fmt.Sprintf("r-%05d", i)}, Spec: spec,
	}
}
