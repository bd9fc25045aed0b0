package ledger

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
)

// Each step is an input, and after the colon the commands and events that follow. A second passes between steps, and the period is two.
func TestLedger(t *testing.T) {
	const running = "list:; launch a: launch a; ok a:; list a: Launched a; "
	const failed = "list:; launch a: launch a; error a:; "
	for name, steps := range map[string]string{
		"nothing runs before the first list":      "launch a:; list: launch a",
		"a repeated request repeats the event":    running + "launch a: Launched a",
		"a machine ends when the list lacks it":   running + "terminate a: terminate a; ok a:; list a:; list a: terminate a; ok a:; list: Terminated a",
		"a list from before a command is ignored": running + "terminate a: terminate a; ok a:; old-list:; list: Terminated a",
		"a failed launch is cleaned up":           failed + "list:; list:; list: terminate a; error a:; list:; list:; list: LaunchFailed a",
		"a failed launch that is listed runs":     failed + "list a: Launched a; list a:",
		"also after one list that lacks it":       failed + "list:; old-list:; list a: Launched a",
		"also after a restart":                    failed + "restart:; list a: Launched a",
		"also if it outlasts its cleaning":        failed + "list:; list:; list: terminate a; error a:; list a: Launched a; list a:; list a:",
		"also if it says that there is no stock":  "list:; launch a: launch a; no-stock a:; list a: Launched a",
		"one that was listed is never cleaned up": "list:; launch a: launch a; list a:; error a:; list:; list:; list: LaunchFailed a; list a: Launched a",
		"nor is one while the list lacks others": running + "launch b: launch b; error b:; list:; list:; list: LaunchFailed b, Terminated a; " +
			"list a b: Launched a, Launched b",
		"a failure is not forgotten at a restart":   failed + "restart:; list:; list:; list: terminate a",
		"no stock needs no cleaning":                "list:; launch a: launch a; no-stock a:; list: LaunchFailed a; launch a: LaunchFailed a",
		"an unknown machine gets no command":        "list:; terminate a:; restart:; list:; list:; list: Terminated a",
		"unless it is listed":                       "terminate a:; list a:; list a: terminate a",
		"a command may outlast a forgotten cluster": "list:; launch a: launch a; forget:; ok a:; list:",
		"a launch that no list shows stays":         "list:; launch a: launch a; ok a:; list:; list:; list:; list:",
		"a termination waits for the launch":        "list:; launch a: launch a; terminate a:; list:; ok a: terminate a",
		"a group is announced together":             "list:; launch a b: launch a, launch b; ok a:; list a:; ok b:; list a b: Launched a, Launched b",
		"a group fails together, and ends no member that runs": "list:; launch a b c d: launch a, launch b; no-stock a: launch c; list:; ok b:; list b:; " +
			"error c:; list b c: Launched b, Launched c, LaunchFailed a, LaunchFailed b, LaunchFailed c, LaunchFailed d; list b c:; list b c:",
		"a group whose members all run has not failed":    "list:; launch a b: launch a, launch b; error a:; ok b:; list a b: Launched a, Launched b",
		"one wrong list changes nothing":                  running + "list:; list a:; list:",
		"wrong lists switch nothing off":                  running + "list:; list:; list: Terminated a; list a: Launched a",
		"several lost machines get no event":              "list a b: Launched a, Launched b; list:; list:; list:; list a: Launched a",
		"after a failed termination, one list is too few": running + "terminate a: terminate a; error a:; list:; list a: terminate a",
		"an interrupted launch is made again":             "list:; launch a: launch a; restart:; list:; list:; list: terminate launch a",
		"unless its machine exists":                       "list:; launch a: launch a; restart:; list a: Launched a",
		"an interrupted termination is repeated":          running + "terminate a: terminate a; restart:; list a: terminate a",
		"after a lost state, the list is trusted":         "launch a:; list a b: Launched a, Launched b",
	} {
		t.Run(name, func(t *testing.T) {
			play(t, steps)
		})
	}
}

func play(t *testing.T, steps string) *world {
	t.Helper()
	w := &world{Ledger: New(nil, []string{""}, 2*time.Second), jobs: map[string]Job{}, now: time.Unix(0, 0)}
	for step := range strings.SplitSeq(steps, ";") {
		input, want, _ := strings.Cut(step, ":")
		words := strings.Fields(input)
		w.take(t, words[0], words[1:])
		if got := w.outputs(); got != strings.TrimSpace(want) {
			t.Fatalf("%s: got %q", step, got)
		}
	}
	return w
}

func TestWhatTheAutoscalerIsToldAboutAMachine(t *testing.T) {
	const ending = "list:; launch a: launch a; ok a:; list a: Launched a; terminate a: terminate a; "
	const again = "ok a:; list a:; list a: terminate a; "
	type facts struct {
		foreign                  bool
		outdated, terminateError string
	}
	for steps, want := range map[string]facts{
		"list:; launch a: launch a; error a:; list a: Launched a; restart:": {},
		"list a: Launched a; restart:":                                      {foreign: true},
		"list:; launch a b: launch a, launch b; ok a:; no-stock b:; list a: Launched a, LaunchFailed a, LaunchFailed b; restart:": {
			outdated: "the launch of its group has failed"},
		ending + "error a:":                      {terminateError: "no"},
		ending + again + "ok a:":                 {},
		ending + again + again + again + "ok a:": {terminateError: "the terminate command succeeds, but the list command still shows the machine"},
	} {
		a := play(t, steps).Instances("")[0]
		if got := (facts{a.Foreign, a.Outdated, a.TerminateError}); got != want {
			t.Errorf("%s: got %+v, want %+v", steps, got, want)
		}
	}
}

// The list command ignores the cluster, and the state is lost.
func TestAForeignMachineIsShownToEachClusterThatListsIt(t *testing.T) {
	now := time.Unix(0, 0)
	l := New(nil, []string{"east", "west"}, time.Second)
	list := func(cluster string, ids ...string) {
		now = now.Add(time.Minute)
		listed := map[string]provider.Instance{}
		for _, id := range ids {
			listed[id] = provider.Instance{Request: provider.Request{Ref: provider.Ref{ID: id, Cluster: cluster}, Offering: "small"}, NodeName: id}
		}
		l.Compare(now, now, cluster, listed)
		if got := l.Instances(cluster); len(got) < len(ids) || got[0].Cluster != cluster || !got[0].Launched {
			t.Fatalf("%s lists %q, and has %+v", cluster, ids, got)
		}
	}
	list("east", "a", "b", "c")
	list("west", "a", "b", "c")
	l.Terminate(now, provider.Ref{ID: "c", Cluster: "west"})
	if jobs := l.Jobs(1); len(jobs) != 1 || jobs[0].Cluster != "west" {
		t.Errorf("the jobs are %+v, want one for west", jobs)
	}
	for range 3 { // the command is mended
		list("east", "a")
		list("west", "b")
	}
	if east := l.Instances("east"); len(east) != 1 || l.machines["b"].Request.Cluster != "west" {
		t.Errorf("east has %+v, and b is %+v", east, l.machines["b"])
	}
}

func TestOnlyOwnMachinesOfServedClustersUseTheStock(t *testing.T) {
	w := play(t, "list:; launch a: launch a; ok a:; list a other: Launched a, Launched other")
	expect := func(l *Ledger, when string, want int32) {
		t.Helper()
		if got := l.used(&provider.Request{Offering: "small"}); got != want {
			t.Errorf("%s, %d machines use the stock, want %d", when, got, want)
		}
	}
	expect(w.Ledger, "at first", 1)
	expect(New(w.Machines(), []string{"west"}, w.period), "without its cluster", 0)
	w.Forget("west")
	expect(w.Ledger, "after another cluster is forgotten", 1)
	w.Forget("")
	expect(w.Ledger, "after its cluster is forgotten", 0)
}

type world struct {
	*Ledger
	now  time.Time
	jobs map[string]Job
}

func (w *world) take(t *testing.T, verb string, ids []string) {
	w.now = w.now.Add(time.Second)
	var requests []provider.Request
	listed := map[string]provider.Instance{}
	for _, id := range ids {
		r := provider.Request{Ref: provider.Ref{ID: id}, Offering: "small", Group: ids[0]}
		requests = append(requests, r)
		r.Group = ""
		listed[id] = provider.Instance{Request: r, NodeName: id}
	}
	switch verb {
	case "launch":
		w.Launch(w.now, requests, func(*provider.Request, int32, int32) string { return "" })
	case "terminate":
		w.Terminate(w.now, requests[0].Ref)
	case "list":
		w.Compare(w.now, w.now, "", listed)
	case "old-list":
		w.Compare(w.now, w.now.Add(-time.Minute), "", listed)
	case "forget":
		w.Forget("")
	case "restart":
		var stored []*Machine
		data, err := json.Marshal(w.Machines())
		if err := errors.Join(err, json.Unmarshal(data, &stored)); err != nil {
			t.Fatal(err)
		}
		w.Ledger = New(stored, w.clusters, w.period)
	default:
		w.Done(w.now, w.jobs[ids[0]], map[string]error{"error": errors.New("no"), "no-stock": ErrNoStock}[verb])
	}
}

func (w *world) outputs() string {
	var out []string
	for _, e := range w.Events() {
		out = append(out, string(e.Type)+" "+e.ID)
	}
	for _, job := range w.Jobs(2) {
		w.jobs[job.ID] = job
		text := job.ID
		if job.Launch {
			text = "launch " + text
		}
		if job.Terminate {
			text = "terminate " + text
		}
		out = append(out, text)
	}
	slices.SortFunc(out, func(a, b string) int { return strings.Compare(strings.ToLower(a), strings.ToLower(b)) })
	return strings.Join(out, ", ")
}

func TestHangingLaunchesDoNotBlockAnotherCluster(t *testing.T) {
	now := time.Unix(0, 0)
	l := New(nil, []string{"east", "west"}, time.Second)
	launch := func(cluster string, ids ...string) (started int) {
		l.Compare(now, now, cluster, nil)
		for _, id := range ids {
			request := provider.Request{Ref: provider.Ref{Cluster: cluster, ID: id}, Offering: "small"}
			l.Launch(now, []provider.Request{request}, func(*provider.Request, int32, int32) string { return "" })
		}
		return len(l.Jobs(2))
	}
	if east, west := launch("east", "a", "b", "c", "d"), launch("west", "e", "f", "g"); east != 2 || west != 2 {
		t.Errorf("%d commands start for east, and then %d for west, want 2 for each", east, west)
	}
}
