package simulate

import (
	"fmt"
	"math/rand/v2"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// cordonedAt is a label of static nodes. Its value is the time at which an administrator cordons the node for cordonedFor.
const (
	cordonedAt  = "cordoned-at"
	cordonedFor = 20 * time.Minute
)

// randomStaticNodes returns the field staticNodes for a third of the seeds. The event is a Job that fills these nodes at first, so that
// they get room while other pods run on machines.
func randomStaticNodes(seed uint64, zones []string) (field, event string) {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 17))} //nolint:gosec // the clusters have to be reproducible
	if !g.chance(33) {
		return "", ""
	}
	var groups []string
	for range 1 + g.IntN(3) {
		groups = append(groups, fmt.Sprintf("{%s}", join("%s",
			fmt.Sprintf("count: %d, allocatable: {cpu: '%d', memory: %dGi, pods: '%d'}", 1+g.IntN(2), pick(g.Rand, 4, 8, 16), pick(g.Rand, 8, 32), pick(g.Rand, 4, 110, 110)),
			join("labels: {%s}", corev1.LabelTopologyZone+": "+pick(g.Rand, zones...), g.maybe(25, "%s: %dm", cordonedAt, 20+g.IntN(50))),
			g.maybe(15, "taints: [{key: team, effect: NoSchedule}]"))))
	}
	event = g.maybe(80, "- {at: 0s, cluster: c, create: {name: filler, kind: Job, replicas: %d, duration: %dm, template: {spec: {%s}}}}\n",
		len(groups), 20+g.IntN(40), containersOf(3500))
	return join("staticNodes: [%s], ", groups...), event
}

// cordonStaticNodes carries out the label cordonedAt. The fault nodesCordoned only affects machines.
func cordonStaticNodes() watch {
	planned := false
	return watch{step: func(s *simulation) {
		if planned {
			return
		}
		planned = true
		for _, c := range s.clusters {
			for _, n := range c.sortedNodes() {
				if at, err := time.ParseDuration(n.Labels[cordonedAt]); err == nil {
					s.agenda.after(at, func() { s.agenda.after(cordonedFor, cordon(c, n)) })
				}
			}
		}
	}}
}
