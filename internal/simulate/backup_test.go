package simulate

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
)

// Each history is over long before restoreAt.
const (
	restoreAt   = time.Hour
	backupStart = `
until: 80m
offerings: [{name: m, cost: 1, template: v1, allocatable: {cpu: '4'}, domains: [{name: a, stock: 30}]}]
nodes: [{offering: "", launch: 10s, register: 30s}]
clusters: [{id: c, pods: {stop: 4m}}]
events:
- {cluster: c, create: {name: web, replicas: 2, template: &pod {spec: {containers: [{name: c, resources: {requests: {cpu: '3'}}}]}}}}
- {at: 2m, cluster: c, create: {name: batch, replicas: 4, template: *pod}}`
)

var backupHistories = map[string]string{
	"the machines are gone": `
- {at: 10m, cluster: c, scale: {name: batch, replicas: 0}}`,
	"other machines have the pods": `
- {at: 10m, cluster: c, scale: {name: batch, replicas: 0}}
- {at: 30m, cluster: c, scale: {name: batch, replicas: 4}}`,
	"other machines have some of the pods": `
- {at: 10m, cluster: c, scale: {name: batch, replicas: 0}}
- {at: 30m, cluster: c, scale: {name: batch, replicas: 1}}`,
	"the pods have moved to the first machines": `
- {at: 10m, cluster: c, scale: {name: web, replicas: 0}}
- {at: 10m, cluster: c, scale: {name: batch, replicas: 0}}
- {at: 3m, cluster: c, create: {name: small, replicas: 3, template: {spec: {containers: [{name: c, resources: {requests: {cpu: '1200m'}}}]}}}}
- {at: 8m, cluster: c, scale: {name: small, replicas: 0}}
- {at: 1m, cluster: c, create: {name: keeper, template: {metadata: {annotations: {karpenter.sh/do-not-disrupt: 'true'}},
    spec: {containers: [{name: c, resources: {requests: {cpu: 100m}}}]}}}}
- {at: 30m, cluster: c, scale: {name: small, replicas: 3}}`,
	"all machines were replaced": `
- {at: 5m, offering: m, template: v2}`,
	"machines were interrupted": `
- {at: 5m, cluster: c, interrupt: {offering: m, count: 3, notice: 2m}}`,
	"a drain was taken back": `
- {at: 10m, cluster: c, scale: {name: batch, replicas: 3}}
- {at: 13m, cluster: c, create: {name: db, template: {metadata: {annotations: {fleet.lucy.sh/eviction-weight: '100000'}},
    spec: {containers: [{name: c, resources: {requests: {cpu: '2'}}}]}}}}
- {at: 20m, cluster: c, create: {name: keeper, replicas: 2, template: {metadata: {annotations: {karpenter.sh/do-not-disrupt: 'true'}},
    spec: {containers: [{name: c, ports: [{containerPort: 80, hostPort: 80}], resources: {requests: {cpu: '1'}}}]}}}}
- {at: 25m, cluster: c, scale: {name: batch, replicas: 0}}
- {at: 25m, cluster: c, scale: {name: web, replicas: 0}}`,
	"a termination was taken back": `
- {at: 10m, cluster: c, scale: {name: batch, replicas: 3}}
- {at: 13m, fault: {kind: providerFails, for: 10m}}
- {at: 17m, cluster: c, scale: {name: batch, replicas: 4}}
- {at: 18m, cluster: c, fault: {kind: nodesOpened, for: 1s}}`,
}

// backup is the stored state at some time.
type backup struct {
	at      time.Duration
	records map[string]*checkpoint.Record
	rollUps map[string]*rollups.RollUp
}

// backupsOf returns a backup for each change of the machines' states or of the reclaims.
func backupsOf(t *testing.T, scenario *Scenario) (backups []backup) {
	last := ""
	_, err := runWith(t.Context(), scenario, watch{step: func(s *simulation) {
		record := s.runner.records["c"]
		at := s.agenda.now.Sub(epoch)
		if record == nil || at >= restoreAt {
			return
		}
		states := fmt.Sprint(len(record.Reclaims))
		for _, m := range record.Machines {
			states += fmt.Sprint(m.State, m.Drained)
		}
		if states != last {
			last = states
			backups = append(backups, backup{at, maps.Clone(s.runner.records), maps.Clone(s.runner.rollUps)})
		}
	}})
	if err != nil {
		t.Fatal(err)
	}
	return backups
}

// runAndRestore restarts the autoscaler with a backup at restoreAt.
func runAndRestore(t *testing.T, scenario *Scenario, b backup) *Result {
	restored := false
	result, err := runWith(t.Context(), scenario, watch{step: func(s *simulation) {
		if !restored && s.agenda.now.Sub(epoch) >= restoreAt {
			restored = true
			s.runner.records = maps.Clone(b.records)
			s.runner.rollUps = maps.Clone(b.rollUps)
			s.err = s.runner.restart(t.Context())
		}
	}})
	if err != nil {
		t.Fatal(err)
	}
	return result
}

func TestABackupFromAnyMomentHasTheSameOutcomeAsTheLatestOne(t *testing.T) {
	outcome := func(r *Result) string {
		return fmt.Sprintf("%d launches, %d evictions, %d reclaims, %d nodes, %d killed, %d pending", r.Launches, r.Evictions, r.Reclaims, r.Nodes,
			r.NodesKilled, r.Pending)
	}
	for name, history := range backupHistories {
		for moment, event := range map[string]string{
			"the manager reports at once": "{at: 50m, cluster: c, fault: {kind: linkDown, for: 1s}}", // with a fault, machines are listed periodically
			"the manager is late":         "{at: 59m, cluster: c, fault: {kind: managerDown, for: 80s}}",
			"the provider is late":        "{at: 59m, fault: {kind: providerFails, for: 80s}}",
		} {
			t.Run(name+", "+moment, func(t *testing.T) {
				scenario := parse(t, backupStart+history+"\n- "+event)
				backups := backupsOf(t, scenario)
				want := outcome(runAndRestore(t, scenario, backups[len(backups)-1]))
				for _, b := range backups {
					r := runAndRestore(t, scenario, b)
					if got := outcome(r); got != want {
						t.Errorf("the backup from %s: %s, want %s%s", b.at, got, want, decisionsSinceRestore(r))
					}
				}
			})
		}
	}
}

func decisionsSinceRestore(r *Result) (text string) {
	for _, d := range r.Timeline {
		if at, _ := time.ParseDuration(d.Time); at >= restoreAt {
			text += fmt.Sprintf("\n%s %s: %s", d.Time, d.What, d.Why)
		}
	}
	return text
}
