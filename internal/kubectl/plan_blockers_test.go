package kubectl

import (
	"slices"
	"strings"
	"testing"
)

func TestPlanCountsOnlySavingsThatDroverMakes(t *testing.T) {
	pod := func(owner, meta, spec string) string { return yamlPod("w", "a", owner, meta, spec) }
	deployment := func(spec string) string {
		return yamlObject("apps/v1", "Deployment", "namespace: shop, name: w", "spec: {"+spec+"}")
	}
	claim := func(mode string) string {
		return yamlObject("v1", "PersistentVolumeClaim", "namespace: shop, name: data", "spec: {volumeName: v, accessModes: ["+mode+"]}\nstatus: {phase: Bound}")
	}
	replica := pod("ReplicaSet", "", "")
	stateful := pod("StatefulSet", "", "")
	second := yamlPod("w2", "a", "StatefulSet", "", "")
	single := yamlObject("apps/v1", "StatefulSet", "namespace: shop, name: w-h", "spec: {replicas: 1}")
	withClaim := pod("ReplicaSet", "", "volumes: [{name: d, persistentVolumeClaim: {claimName: data}}]")
	volume := yamlObject("v1", "PersistentVolume", "name: v", "")
	local := yamlObject("v1", "PersistentVolume", "name: v", `spec: {claimRef: {namespace: shop, name: data},
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [a]}]}]}}}
status: {phase: Bound}`)
	broken := strings.Replace(yamlPod("w2", "", "ReplicaSet", "", ""), "True", "False", 1)
	weighted := yamlObject("v1", "Namespace", `name: shop, annotations: {fleet.lucy.sh/eviction-weight: "1"}`, "")
	larger := deployment(`template: {spec: {containers: [{name: c, resources: {requests: {cpu: "2"}}}]}}`)
	file := poolFile(t, yamlPool("", ""))

	for name, tc := range map[string]struct {
		node, forbid string
		objects      []string
		// want is a part of the only blocker. If it is empty, the node is replaced.
		want string
	}{
		"only pod of a StatefulSet":     {objects: []string{stateful}, want: "shop/w is the last Ready pod"},
		"two pods of a StatefulSet":     {objects: []string{stateful, second}},
		"StatefulSet that shrinks":      {objects: []string{stateful, second, single}, want: "last Ready pod"},
		"only pod of a Deployment":      {objects: []string{replica}},
		"Recreate":                      {objects: []string{replica, deployment("strategy: {type: Recreate}")}, want: "Recreate"},
		"no surge":                      {objects: []string{replica, deployment("strategy: {rollingUpdate: {maxSurge: 0}}")}, want: "maxSurge 0"},
		"budget that allows nothing":    {objects: []string{replica, yamlBudget("b", "maxUnavailable: 0", 1)}, want: "PodDisruptionBudget b"},
		"budget that a successor meets": {objects: []string{replica, yamlBudget("b", "minAvailable: 1", 1)}},
		"budget that is in use":         {objects: []string{replica, yamlBudget("b", "maxUnavailable: 1", 0)}},
		"two budgets":                   {objects: []string{replica, yamlBudget("b", "", 0), yamlBudget("c", "", 0)}, want: "b and c"},
		"broken sibling":                {objects: []string{replica, broken}, want: "no pod to spare"},
		"bare pod beside a movable one": {objects: []string{replica, yamlPod("bare", "a", "", "", "")}, want: "Pod shop/bare has no controller"},
		"Job":                           {objects: []string{pod("Job", "", "")}, want: "runs to completion"},
		"Job with a weight":             {objects: []string{pod("Job", "", ""), weighted}},
		"gang":                          {objects: []string{pod("RayCluster", "", "")}, want: "gang"},
		"safe-to-evict":                 {objects: []string{pod("ReplicaSet", notSafeToEvict, "")}, want: "safe-to-evict"},
		"do-not-disrupt":                {objects: []string{pod("ReplicaSet", doNotDisrupt, "")}, want: "do-not-disrupt"},
		"protected for a time":          {objects: []string{pod("ReplicaSet", "annotations: {karpenter.sh/do-not-disrupt: 2h}", "")}, want: "another 60m"},
		"protection has ended":          {objects: []string{pod("ReplicaSet", "annotations: {karpenter.sh/do-not-disrupt: 30m}", "")}},
		"protected DaemonSet":           {objects: []string{pod("DaemonSet", notSafeToEvict, "")}},
		"protected node":                {node: doNotDisrupt, objects: []string{replica}, want: "a: the node carries"},
		"protected empty node":          {node: doNotDisrupt, want: "a: the node carries"},
		"node that is taken over":       {node: takenOver, objects: []string{replica}},
		"kube-system":                   {objects: []string{yamlSystemPod("")}},
		"kube-system with its label":    {objects: []string{yamlSystemPod(labelAllowEviction + `: "true"`)}},
		"ReadWriteOnce":                 {objects: []string{withClaim, volume, claim("ReadWriteOnce")}, want: "only one node can use"},
		"ReadWriteMany":                 {objects: []string{withClaim, volume, claim("ReadWriteMany")}},
		"unread claim":                  {objects: []string{withClaim}, forbid: "PersistentVolumeClaim", want: "was not read"},
		"local volume without its pod":  {objects: []string{claim("ReadWriteOnce"), local}, want: "has the local volume of the claim"},
		"resized":                       {objects: []string{pod("ReplicaSet", "generation: 2", ""), larger}},
		"resized beyond its node":       {objects: []string{pod("ReplicaSet", "generation: 2", ""), strings.Replace(larger, `"2"`, `"20"`, 1)}, want: "was resized"},
	} {
		t.Run(name, func(t *testing.T) {
			objects := append(slices.Clone(tc.objects), yamlNode("a", tc.node))
			plain := clusterOf(t, objects...)
			pooled := clusterOf(t, append(objects, yamlPool("", ""))...)
			plain.forbid(tc.forbid)
			pooled.forbid(tc.forbid)
			for source, p := range map[string]Plan{"price list": plain.plan(t), "file": plain.plan(t, file), "NodePool": pooled.plan(t)} {
				saving := p.Now.Total.CostPerHour - p.Drover.Total.CostPerHour
				if tc.want == "" && (saving <= 0 || len(p.Blockers) > 0) {
					t.Errorf("%s: saves %v with the blockers %v; want a saving and none", source, saving, p.Blockers)
				}
				if tc.want != "" && (saving != 0 || len(p.Blockers) != 1 || !strings.Contains(p.Blockers[0].text(), tc.want)) {
					t.Errorf("%s: saves %v with the blockers %v; want 0 and %q", source, saving, p.Blockers, tc.want)
				}
			}
		})
	}
}

func TestPlanUsesTheRoomOfNodesThatStay(t *testing.T) {
	const apart = `affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
  {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: w}}}]}}`
	withPort := strings.NewReplacer("name: c,", "name: c, ports: [{hostPort: 80, containerPort: 80}],").Replace
	node := yamlNode("a", "")
	with := func(from, to string) string { return strings.Replace(node, from, to, 1) }
	stays := yamlPod("db", "a", "StatefulSet", "", "")
	moves := yamlPod("w", "b", "ReplicaSet", "", "")
	daemon := yamlPod("d", "a", "DaemonSet", "", "") + "\n---\n" + yamlPod("d2", "b", "DaemonSet", "", "") + "\n---\n"
	daemon += yamlObject("apps/v1", "DaemonSet", "namespace: shop, name: w-h, uid: w",
		`spec: {template: {spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}}
status: {desiredNumberScheduled: 1, currentNumberScheduled: 1, updatedNumberScheduled: 1}`)
	for name, tc := range map[string]struct {
		objects []string
		nodes   int
	}{
		"free room":                {[]string{node, stays, moves}, 1},
		"no cpu left":              {[]string{with(`"15"`, `"1"`), stays, moves}, 2},
		"no pod slot left":         {[]string{with(`"110"`, `"1"`), stays, moves}, 2},
		"room beside a DaemonSet":  {[]string{with(`"15"`, `"3"`), daemon, stays, moves}, 1},
		"a DaemonSet has the room": {[]string{with(`"15"`, `"2"`), daemon, stays, moves}, 2},
		"cordoned":                 {[]string{node + "\nspec: {unschedulable: true}", stays, moves}, 2},
		"tainted":                  {[]string{node + "\nspec: {taints: [{key: x, effect: NoSchedule}]}", stays, moves}, 2},
		"not Ready":                {[]string{with("True", "False"), stays, moves}, 2},
		"other architecture":       {[]string{with("amd64", "arm64"), stays, moves}, 2},
		"the moved pod avoids":     {[]string{node, stays, yamlPod("w", "b", "ReplicaSet", "", apart)}, 2},
		"the staying pod avoids":   {[]string{node, yamlPod("db", "a", "StatefulSet", "", apart), moves}, 2},
		"host port":                {[]string{node, withPort(stays), withPort(moves)}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			p := clusterOf(t, append(tc.objects, yamlNode("b", ""), yamlPool("", ""))...).plan(t)
			if p.Drover.Total.Nodes != tc.nodes || len(p.Unplaced) > 0 {
				t.Errorf("the plan has %+v, and no node for %v; want %d nodes for all pods", p.Drover.Nodes, p.Unplaced, tc.nodes)
			}
		})
	}
}

func TestPlanKeepsAPodWhoseSpreadAMoveCouldNarrow(t *testing.T) {
	const spread = `affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [
  {weight: 1, podAffinityTerm: {topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: w}}}}]}}`
	static := strings.Replace(yamlNode("static", ""), "karpenter.sh/nodepool: p,", "", 1)
	p := clusterOf(t, yamlPool("", ""), yamlNode("a", ""), static,
		yamlPod("w", "a", "ReplicaSet", "", spread), yamlPod("w2", "static", "ReplicaSet", "", spread)).plan(t)
	if len(p.Blockers) != 1 || !strings.Contains(p.Blockers[0].text(), "shop/w has a spread") {
		t.Errorf("the blockers are %v, want the spread of shop/w", p.Blockers)
	}
}

func TestPlanSaysWhichBlockersAreUnknown(t *testing.T) {
	for kind, want := range blockersByKind {
		c := clusterOf(t, yamlNode("a", ""))
		c.forbid(strings.TrimSuffix(kind, "s"))
		if notes := strings.Join(c.plan(t).Notes, "\n"); !strings.Contains(notes, "keep nodes: "+want) {
			t.Errorf("without %s, the notes are %q; want that %s are unknown", kind, notes, want)
		}
	}
}

func TestThePlanBlamesNoBudgetForMissingReplicas(t *testing.T) {
	deployment := yamlObject("apps/v1", "Deployment", "namespace: shop, name: w", `spec: {replicas: 4}
status: {replicas: 2, conditions: [{type: ReplicaFailure, status: "True", reason: FailedCreate}]}`)
	c := clusterOf(t, yamlNode("a", ""), deployment, yamlPod("w1", "a", "ReplicaSet", "", ""), yamlPod("w2", "a", "ReplicaSet", "", ""))
	wantLines(t, c.run("plan"), "no pod to spare: its controller has not created all replicas", "not PodDisruptionBudget")
}
