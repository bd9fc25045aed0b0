package simulate

import (
	"errors"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
)

const peerScenario = `
until: 1h
offerings: [{name: small, allocatable: {cpu: "4", memory: 16Gi}, cost: 1, domains: [{name: a, stock: 2}]}]
nodes: [{offering: "", launch: 6m, register: 1m}]
clusters:
- id: c
  scheduler: stock
  pods: {start: 10s, stop: 10s}
  objects:
  - {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: web}, spec: {maxUnavailable: 1, selector: {matchLabels: {app: web}}}}
events:
- cluster: c
  create: {name: web, replicas: 2, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, resources: {requests: {cpu: "1"}}}]}}}
`

func runWithPeer(t *testing.T, file string, peer PeerFunc) (*Result, error) {
	t.Helper()
	scenario, err := Parse([]byte(file))
	if err != nil {
		t.Fatal(err)
	}
	return RunWithOptions(t.Context(), scenario, Options{Peer: peer})
}

// scripted returns a peer that gives these replies at their times.
func scripted(replies ...PeerReply) PeerFunc {
	return func(turn *PeerTurn) (*PeerReply, error) {
		if len(replies) == 0 || replies[0].At.After(turn.Until) {
			return &PeerReply{At: turn.Until}, nil
		}
		reply := replies[0]
		replies = replies[1:]
		return &reply, nil
	}
}

func TestAPeerReplacesANodeAndPaysForBoth(t *testing.T) {
	minute := func(n time.Duration) time.Time { return epoch.Add(n * time.Minute) }
	launch := func(name string) []PeerLaunch {
		return []PeerLaunch{{Name: name, Offering: "small", Zone: "a"}}
	}
	first := PodName{Namespace: "default", Name: "web-" + revisionHash("web", 0) + "-p1"}
	second := PodName{Namespace: "default", Name: "web-" + revisionHash("web", 0) + "-p2"}
	script := scripted(
		PeerReply{At: minute(0), Launches: launch("old")},
		PeerReply{At: minute(18), Launches: launch("new")},
		PeerReply{At: minute(30), Evictions: []PodName{first, second},
			Taints: map[string][]corev1.Taint{"old": {{Key: "leaving", Effect: corev1.TaintEffectNoSchedule}}}},
		PeerReply{At: minute(31), Evictions: []PodName{second}},
		PeerReply{At: minute(36), Terminations: []string{"old"}},
	)
	var nodes []string
	var refused []PodName
	var allowed []int32
	nodeOf := map[string]string{}
	result, err := runWithPeer(t, peerScenario, func(turn *PeerTurn) (*PeerReply, error) {
		for _, n := range turn.Nodes {
			nodes = append(nodes, n.Name)
		}
		for _, change := range turn.Pods {
			nodeOf[change.Pod.Name] = change.Pod.Spec.NodeName
			if change.Gone {
				delete(nodeOf, change.Pod.Name)
			}
		}
		for _, b := range turn.Budgets {
			allowed = append(allowed, b.Status.DisruptionsAllowed)
		}
		refused = append(refused, turn.Refused...)
		return script(turn)
	})
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(nodes, []string{"old", "new"}) || !slices.Equal(refused, []PodName{second}) {
		t.Errorf("the peer saw the nodes %v and the refusals %v, want both nodes and one refusal of %v", nodes, refused, second)
	}
	if got := slices.Compact(allowed); !slices.Equal(got, []int32{0, 1, 0, 1, 0, 1}) {
		t.Errorf("the budget allowed %v disruptions, want none at the start and after each eviction", got)
	}
	if got := slices.Collect(maps.Values(nodeOf)); !slices.Equal(got, []string{"new", "new"}) {
		t.Errorf("the peer sees pods on %v, want two on the new node", got)
	}
	// The old machine runs from minute 6 to 36, and the new one from 24 to 60.
	if math.Abs(result.CostTotal-1.1) > 1e-6 || result.Evictions != 2 || result.Launches != 2 || result.NodesKilled != 0 {
		t.Errorf("got a bill of %v, %d evictions, %d launches and %d killed nodes, want 1.1, 2, 2 and 0",
			result.CostTotal, result.Evictions, result.Launches, result.NodesKilled)
	}
}

func TestDroverLaunchesNothingBesideAPeer(t *testing.T) {
	result, err := runWithPeer(t, peerScenario, scripted())
	if err != nil {
		t.Fatal(err)
	}
	if result.Launches != 0 || result.Pending != 2 {
		t.Errorf("got %d launches and %d pending pods, want 0 and 2", result.Launches, result.Pending)
	}
}

func TestARunWithAPeerEndsAtAnError(t *testing.T) {
	launching := func(offering, zone string) PeerFunc {
		return scripted(PeerReply{At: epoch, Launches: []PeerLaunch{{Name: "n", Offering: offering, Zone: zone}}})
	}
	for want, c := range map[string]struct {
		scenario string
		peer     PeerFunc
	}{
		"it has crashed":           {peerScenario, func(*PeerTurn) (*PeerReply, error) { return nil, errors.New("it has crashed") }},
		"its turn was from":        {peerScenario, scripted(PeerReply{At: epoch.Add(-time.Second)})},
		`unknown offering "large"`: {peerScenario, launching("large", "a")},
		"is not offered in b":      {peerScenario, launching("small", "b")},
		"with kube-scheduler":      {strings.Replace(peerScenario, "scheduler: stock", "scheduler: drover", 1), scripted()},
		"events[1]":                {peerScenario + "- {at: 1m, offering: small, cost: 2}\n", scripted()},
	} {
		if _, err := runWithPeer(t, c.scenario, c.peer); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got the error %v, want one with %q", err, want)
		}
	}
}
