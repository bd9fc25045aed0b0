package nodepoollease

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	dynamicfake "k8s.io/client-go/dynamic/fake"
	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/client-go/tools/events"
	clocktesting "k8s.io/utils/clock/testing"
)

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newLeases() Leases { return fake.NewClientset().CoordinationV1().Leases("system") }

// moment is what is wrong in one second.
type moment struct{ away, obstacle, refused, starting bool }

// history follows a NodePool in steps of ten seconds, and returns the changes of its limit.
func history(t *testing.T, seconds int, at func(second int) moment) string {
	lease := NewLease(newLeases(), noon)
	pool := Pool{}
	blocked := true
	var changes []string
	for second := 0; second < seconds; second += 10 {
		now := noon.Add(time.Duration(second) * time.Second)
		m := at(second)
		must(t, lease.Read(t.Context(), now))
		if !m.away {
			must(t, lease.Renew(t.Context(), now, time.Minute))
		}
		f := Facts{After: time.Minute, Blocked: blocked, Marked: true, Serving: !m.away, Steady: lease.Steady(), Starting: m.starting}
		if lease.Expired(now) {
			f.Urgent = "away"
		}
		if m.obstacle {
			f.Obstacle = "obstacle"
		}
		if m.refused && blocked {
			pool.Refused(now, time.Minute, "no")
		}
		if action := pool.Decide(now, f); action != None {
			blocked = action == Block
			changes = append(changes, fmt.Sprint(map[Action]string{Block: "block ", Lift: "lift "}[action], second))
		}
	}
	return strings.Join(changes, ", ")
}

func TestWhenANodePoolFallsBackAndReturns(t *testing.T) {
	for name, c := range map[string]struct {
		at   func(s int) moment
		want string
	}{
		"a restart":                   {func(s int) moment { return moment{away: s > 100 && s < 150} }, ""},
		"an outage":                   {func(s int) moment { return moment{away: s > 100 && s < 300} }, "lift 160, block 360"},
		"a crash loop":                {func(s int) moment { return moment{away: s%300 > 20} }, "lift 80"},
		"a slow crash loop":           {func(s int) moment { return moment{away: s%300 > 100} }, "lift 160, block 360, lift 460"},
		"a node starts at the return": {func(s int) moment { return moment{away: s > 100 && s < 300, starting: s < 500} }, "lift 160, block 500"},
		"nodes always start":          {func(s int) moment { return moment{away: s > 100 && s < 300, starting: true} }, "lift 160, block 1250"},
		"a brief obstacle":            {func(s int) moment { return moment{obstacle: s == 100} }, ""},
		"a lasting obstacle":          {func(s int) moment { return moment{obstacle: s > 100 && s <= 500} }, "lift 130, block 560"},
		"rare refusals":               {func(s int) moment { return moment{refused: s%1000 == 0} }, ""},
		"lasting refusals":            {func(int) moment { return moment{refused: true} }, "lift 30, block 380, lift 420, block 1070, lift 1110"},
	} {
		if got := history(t, 2000, c.at); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestALaunchEndsASeriesOfRefusals(t *testing.T) {
	var p Pool
	later := noon.Add(time.Minute)
	p.Refused(noon, time.Minute, "no")
	p.Accepted()
	p.Refused(later, time.Minute, "no")
	if p.Decide(later, Facts{After: time.Minute, Blocked: true, Marked: true}) != None {
		t.Errorf("it has fallen back: %s", p.Reason)
	}
}

func TestOnlyTheReplicaThatServesTheClusterBlocks(t *testing.T) {
	for serving, want := range map[bool]Action{true: Block, false: None} {
		if got := new(Pool).Decide(noon, Facts{After: time.Minute, Marked: true, Steady: true, Serving: serving}); got != want {
			t.Errorf("serving %v: got %v", serving, got)
		}
	}
}

func TestClocksMayDiffer(t *testing.T) {
	for _, skew := range []time.Duration{-time.Hour, time.Hour} {
		client := newLeases()
		writer := NewLease(client, noon)
		reader := NewLease(client, noon.Add(skew))
		for _, now := range []time.Time{noon, noon.Add(time.Second)} {
			must(t, writer.Renew(t.Context(), now, time.Minute))
			must(t, reader.Read(t.Context(), now.Add(skew)))
		}
		if end := noon.Add(skew + time.Minute); reader.Expired(end) || !reader.Expired(end.Add(time.Second)) {
			t.Errorf("with a skew of %s, the Lease does not last a minute", skew)
		}
	}
}

func TestAnUninstallationDoesNotBindTheNextInstallation(t *testing.T) {
	client := newLeases()
	running := NewLease(client, noon)
	next := NewLease(client, noon)
	must(t, running.Read(t.Context(), noon))
	must(t, NewLease(client, noon).GiveBack(t.Context(), noon))
	must(t, running.Read(t.Context(), noon))
	must(t, next.Read(t.Context(), noon))
	if !next.GivenBack(noon) || next.GivenBack(noon.Add(givenBackFor)) {
		t.Error("a standby that takes over does not honour the uninstallation, or does so for ever")
	}
	newManager, _ := newWatchdog(client)
	must(t, newManager.check(t.Context()))
	must(t, running.Read(t.Context(), noon))
	must(t, next.Read(t.Context(), noon))
	if !running.GivenBack(noon) || running.GivenBack(noon.Add(givenBackFor)) || next.GivenBack(noon) {
		t.Errorf("it was seen at %v by the running autoscaler, and at %v by the next", running.givenBackAt, next.givenBackAt)
	}

	must(t, NewLease(client, noon).GiveBack(t.Context(), noon))
	must(t, newManager.check(t.Context()))
	must(t, next.Read(t.Context(), noon))
	if !next.GivenBack(noon) {
		t.Error("a running manager has withdrawn its own uninstallation")
	}
}

func TestARestartInAFallbackWaitsForStartingNodes(t *testing.T) {
	if got := new(Pool).Decide(noon, Facts{After: time.Minute, Marked: true, Steady: true, Serving: true, Starting: true}); got != None {
		t.Errorf("got %v", got)
	}
}

func blockedPool() *unstructured.Unstructured {
	pool := &unstructured.Unstructured{Object: map[string]any{"spec": map[string]any{"limits": map[string]any{limit: "-1"}}}}
	pool.SetGroupVersionKind(NodePools.GroupVersion().WithKind("NodePool"))
	pool.SetName("p")
	pool.SetAnnotations(map[string]string{limit: "2026-01-01T11:00:00Z"})
	return pool
}

func newWatchdog(leases Leases) (*Watchdog, *clocktesting.FakeClock) {
	clock := clocktesting.NewFakeClock(noon)
	client := dynamicfake.NewSimpleDynamicClient(runtime.NewScheme(), blockedPool())
	return &Watchdog{Lease: NewLease(leases, noon), Client: client, Recorder: &events.FakeRecorder{}, Clock: clock}, clock
}

func TestTheMetricShowsAFallback(t *testing.T) {
	w, clock := newWatchdog(newLeases())
	clock.Step(time.Minute)
	for _, want := range []float64{0, 1} {
		must(t, w.check(t.Context()))
		if got := testutil.ToFloat64(&w.Status); got != want {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}

func TestTheWatchdogLiftsLimitsWhileTheLeaseIsExpired(t *testing.T) {
	pool := blockedPool()
	leases := newLeases()
	w, clock := newWatchdog(leases)
	expect := func(when string, after time.Duration, blocked bool) {
		_, err := w.Client.Resource(NodePools).Update(t.Context(), pool, metav1.UpdateOptions{})
		must(t, err)
		clock.Step(after)
		must(t, w.check(t.Context()))
		got, err := w.Client.Resource(NodePools).Get(t.Context(), "p", metav1.GetOptions{})
		must(t, err)
		if Blocked(got) != blocked {
			t.Errorf("%s: the NodePool is %v", when, got)
		}
	}
	expect("at the start", 0, true)
	expect("without a Lease", time.Minute, false)
	expect("after an autoscaler without a Lease has blocked it again", time.Hour, true)
	must(t, NewLease(leases, noon).Renew(t.Context(), clock.Now(), time.Minute))
	expect("after a renewal", 0, true)
	expect("after the next expiry", time.Minute, false)
	expect("after the NodePool was restored with its limit", time.Hour, false)
}
