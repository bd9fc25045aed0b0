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
	for name, steps := range map[string]string{
		"nothing runs before the first list":      "launch a:; list: launch a",
		"a repeated request repeats the event":    running + "launch a: Launched a",
		"a machine ends when the list lacks it":   running + "terminate a: terminate a; ok a:; list a:; list a: terminate a; ok a:; list: Terminated a",
		"a list from before a command is ignored": running + "terminate a: terminate a; ok a:; old-list:; list: Terminated a",
		"a failed launch is cleaned up":           "list:; launch a: launch a; error a: terminate a; error a:; list:; list:; list: LaunchFailed a",
		"no stock needs no cleaning":              "list:; launch a: launch a; no-stock a: LaunchFailed a; launch a: LaunchFailed a",
		"a launch that no list shows stays":       "list:; launch a: launch a; ok a:; list:; list:; list:; list:",
		"a termination waits for the launch":      "list:; launch a: launch a; terminate a:; list:; ok a: terminate a",
		"a group is announced together":           "list:; launch a b: launch a, launch b; ok a:; list a:; ok b:; list a b: Launched a, Launched b",
		"a group fails together": "list:; launch a b c: launch a, launch b; no-stock a: LaunchFailed a, LaunchFailed c; ok b: terminate b; ok b:; " +
			"list: LaunchFailed b",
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
			w := world{Ledger: New(nil, 2*time.Second), jobs: map[string]Job{}, now: time.Unix(0, 0)}
			for step := range strings.SplitSeq(steps, ";") {
				input, want, _ := strings.Cut(step, ":")
				words := strings.Fields(input)
				w.take(t, words[0], words[1:])
				if got := w.outputs(); got != strings.TrimSpace(want) {
					t.Fatalf("%s: got %q", step, got)
				}
			}
		})
	}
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
	case "restart":
		var stored []*Machine
		data, err := json.Marshal(w.Machines())
		if err := errors.Join(err, json.Unmarshal(data, &stored)); err != nil {
			t.Fatal(err)
		}
		w.Ledger = New(stored, w.period)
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
	slices.Sort(out)
	return strings.Join(out, ", ")
}
