package simulate

import (
	"fmt"
	"strings"
	"testing"

	machinestate "github.com/drover-sh/drover/internal/autoscaler/engine/machine"
)

// launchInVain is a kind of waste: a node was launched for a drain that was refused, and got no pod.
const launchInVain = "vain"

// launchLog finds launches in vain.
type launchLog struct{ used map[string]bool }

func newLaunchLog() *launchLog { return &launchLog{used: map[string]bool{}} }

func (l *launchLog) watch() watch {
	return watch{bound: func(p *pod) { l.used[p.node.machine] = true }}
}

// inVain returns the machines that were drained without having had a pod, if a drain was refused while they were in service.
func (l *launchLog) inVain(result *Result) (findings []finding) {
	refusals := map[string]string{} // by unused machine
	for _, d := range result.Timeline {
		id, state, _ := strings.Cut(d.What, ": ")
		switch {
		case strings.HasPrefix(d.Why, "the cluster cannot drain it"):
			for unused := range refusals {
				refusals[unused] = d.Why
			}
		case state == string(machinestate.Active) && !l.used[id]:
			refusals[id] = ""
		case state == string(machinestate.Terminating) && d.Why == "drained" && refusals[id] != "":
			findings = append(findings, finding{launchInVain, fmt.Sprintf("at %s, %s ends without a pod; %s", d.Time, id, refusals[id])})
		}
	}
	return findings
}

func TestALaunchIsInVainIfItsDrainIsRefused(t *testing.T) {
	log := newLaunchLog()
	log.used["used"] = true
	got := log.inVain(&Result{Timeline: []Decision{
		{What: "used: Active"}, {What: "unused: Active"}, {What: "old", Why: "the cluster cannot drain it"}, {What: "later: Active"},
		{What: "used: Terminating", Why: "drained"}, {What: "unused: Terminating", Why: "drained"}, {What: "later: Terminating", Why: "drained"},
	}})
	if len(got) != 1 || !strings.Contains(got[0].text, "unused") {
		t.Errorf("found %v, want only the unused machine", got)
	}
}
