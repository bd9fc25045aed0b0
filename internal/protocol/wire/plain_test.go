package wire

import (
	"crypto/sha256"
	"fmt"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
)

// The bytes are those of release afa68fa, which had no sets.
func TestPodsWithoutRulesShareRowsAndKeepTheirBytes(t *testing.T) {
	r := podneeds.NewRollup()
	r.UpsertNode(builders.Node("machine").Zone("a").Machine("m").Obj())
	r.UpsertNode(builders.Node("static").Zone("b").Obj())
	r.UpsertDaemonSet(builders.DaemonSet("ns", "agent").Requests("cpu", "100m").Template(func(b *builders.PodBuilder) { b.Label("app", "agent") }).Obj())
	r.UpsertPod(builders.Pod("ns", "dns").Label("app", "dns").Spread(zone, 1, "DoNotSchedule").PodAffinity(zone, "app", "agent").Node("static").Obj())
	for i := range 100 {
		pod := builders.Pod("ns", fmt.Sprint("p", i)).Label("app", fmt.Sprint("app", i)).Requests("cpu", fmt.Sprint(1+i%2)).Node("machine")
		if i == 0 {
			pod.HostPort(80)
		}
		r.UpsertPod(pod.Obj())
	}
	s := r.Snapshot()
	data, err := proto.MarshalOptions{Deterministic: true}.Marshal(SnapshotToProto(s))
	if err != nil {
		t.Fatal(err)
	}
	if got, want := fmt.Sprintf("%d rows, %d bytes, %.8x", len(s.Needs), len(data), sha256.Sum256(data)), "3 rows, 152 bytes, 916c9eb3e6aec118"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
