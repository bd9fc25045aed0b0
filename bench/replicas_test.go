package bench

import (
	"context"
	"fmt"
	"sync"
	"testing"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/autoscalers"
)

// BenchmarkReplicas runs one replica of the autoscaler for all clusters, and then three. The results are, for each of the three,
// the ratio to the single one:
//
//   - clusters: number of clusters;
//   - work: CPU time for the same roll-ups, including forwarded ones;
//   - memory: heap after a garbage collection, minus that of a replica without clusters.
//
// It needs `make control-plane objectstore`.
func BenchmarkReplicas(b *testing.B) {
	const clusters, rounds = 60, 8
	for b.Loop() {
		f := autoscalers.Start(b, clusters)
		one := f.StartReplica("one")
		f.Eventually("one replica has all", f.Balanced)
		empty := f.Usage(one)
		rollUps(b, f, clusters, 0, 1)
		before := f.Usage(one)
		rollUps(b, f, clusters, 1, rounds)
		after := f.Usage(one)

		f.StartReplica("two")
		f.StartReplica("three")
		f.Eventually("each replica has a third", f.Balanced)
		rollUps(b, f, clusters, rounds, 1)
		var start []autoscalers.Usage
		for _, r := range f.Replicas {
			start = append(start, f.Usage(r))
		}
		rollUps(b, f, clusters, 0, rounds)
		for i, n := range f.Clusters() {
			end := f.Usage(f.Replicas[i])
			unit := func(what string) string { return fmt.Sprintf("%s/%d", what, i+1) }
			b.ReportMetric(float64(n)/clusters, unit("clusters"))
			b.ReportMetric(float64(end.CPU-start[i].CPU)/float64(after.CPU-before.CPU), unit("work"))
			b.ReportMetric((float64(end.Heap)-float64(empty.Heap))/(float64(after.Heap)-float64(empty.Heap)), unit("memory"))
		}
		f.Stop()
	}
}

// rollUps sends several different roll-ups for each cluster, to any replica.
func rollUps(b *testing.B, f *autoscalers.Fleet, clusters, from, count int) {
	b.Helper()
	var senders sync.WaitGroup
	for i := range clusters {
		id := autoscalers.ClusterID(i)
		conn := f.Dial(id, f.Replicas[i%len(f.Replicas)])
		client := fleetpb.NewInfrastructureAutoscalerClient(conn)
		senders.Go(func() {
			defer func() { _ = conn.Close() }()
			for round := range count {
				m := &fleetpb.ClusterCapacityNeeds{ClusterId: id, Session: fmt.Sprintf("%d replicas, %d", len(f.Replicas), from), Sequence: uint64(round + 1)}
				for shape := range 500 {
					m.Needs = append(m.Needs, &fleetpb.CapacityNeed{Count: int32(1 + (from+round)%2),
						Resources:   map[string]string{"cpu": "1m", "pods": "1"},
						Tolerations: []*fleetpb.Toleration{{Key: fmt.Sprint("shape-", shape), Operator: "Exists"}}})
				}
				f.Eventually("the roll-up is stored", func(ctx context.Context) error {
					_, err := client.UpdateClusterNeeds(ctx, m)
					return err
				})
			}
		})
	}
	senders.Wait()
}
