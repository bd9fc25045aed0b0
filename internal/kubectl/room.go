package kubectl

import (
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"

	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/removal/drain"
)

// roomCheck is the manager's check before a drain, for some nodes together.
type roomCheck struct {
	cluster *clusterSnapshot
	drained []*corev1.Node
}

// noRoom says why the pods of a node do not fit on the remaining nodes.
type noRoom struct {
	reason string
	// rule is set if they would fit after a change of that rule.
	rule *blocker
}

// relaxation is a change to the rules of the pods for which rule has a result.
type relaxation struct {
	rule   podRule
	change func(*corev1.PodSpec)
}

var honouredTaints = relaxation{rule: spreadsByHost, change: honorTaints}

// relaxations has the smallest change first.
var relaxations = []relaxation{honouredTaints, {rule: keepsApart, change: dropRules}}

const hostSpread = "a hard spread by host name, which also counts tainted nodes and those that are being drained"

func spreadsByHost(pod *corev1.Pod) (why, remedy string) {
	if !drain.CountsDrainedNodes(pod) {
		return "", ""
	}
	return "has " + hostSpread, "Set nodeTaintsPolicy: Honor in the constraint, or ScheduleAnyway."
}

func honorTaints(spec *corev1.PodSpec) {
	for i, spread := range spec.TopologySpreadConstraints {
		if spread.TopologyKey == corev1.LabelHostname {
			spec.TopologySpreadConstraints[i].NodeTaintsPolicy = new(corev1.NodeInclusionPolicyHonor)
		}
	}
}

func keepsApart(pod *corev1.Pod) (why, remedy string) {
	if p := podneeds.ProfileOfPod(pod); len(p.AntiAffinity)+len(p.Avoids)+len(p.Spread) == 0 {
		return "", ""
	}
	return "has a spread, an anti-affinity or a host port that keeps it off the other nodes", "Relax the constraint, or offer smaller nodes."
}

func dropRules(spec *corev1.PodSpec) {
	spec.TopologySpreadConstraints = nil
	if spec.Affinity != nil {
		spec.Affinity.PodAntiAffinity = nil
	}
	for _, containers := range [][]corev1.Container{spec.InitContainers, spec.Containers} {
		for i := range containers {
			containers[i].Ports = nil
		}
	}
}

// run returns an entry for each drained node whose pods do not fit.
func (c roomCheck) run() map[string]noRoom {
	podsOn := map[string][]*corev1.Pod{}
	evictions := c.cluster.forEvictions()
	for _, pod := range all[*corev1.Pod](c.cluster.objects) {
		pod = evictions.WithoutKueuePlacement(pod)
		podsOn[pod.Spec.NodeName] = append(podsOn[pod.Spec.NodeName], c.cluster.judge.Devices.WithDevices(pod))
	}
	found := c.refused(podsOn)
	for _, r := range relaxations {
		suspects := r.suspects(found, podsOn)
		if len(suspects) == 0 {
			continue
		}
		still := c.refused(r.applyTo(podsOn))
		for node, rule := range suspects {
			if _, refused := still[node]; !refused {
				found[node] = noRoom{reason: found[node].reason, rule: &rule}
			}
		}
	}
	for _, node := range c.drained {
		if c.cluster.devices.unread() && slices.ContainsFunc(podsOn[node.Name], movesClaims) {
			found[node.Name] = noRoom{reason: "it is unknown whether other nodes have free devices for its pods"}
		}
	}
	return found
}

func movesClaims(pod *corev1.Pod) bool {
	return hasClaims(pod) && drain.Evictable(pod) && pod.DeletionTimestamp == nil
}

// suspects returns a pod with the rule for each refused node that no other rule explains.
func (r relaxation) suspects(refused map[string]noRoom, podsOn map[string][]*corev1.Pod) map[string]blocker {
	suspects := map[string]blocker{}
	for node, result := range refused {
		moved := slices.DeleteFunc(slices.Clone(podsOn[node]), func(pod *corev1.Pod) bool { return !drain.Evictable(pod) })
		if found := applyToAll(moved, r.rule); result.rule == nil && len(found) > 0 {
			suspects[node] = found[0]
		}
	}
	return suspects
}

func (r relaxation) applyTo(podsOn map[string][]*corev1.Pod) map[string][]*corev1.Pod {
	changed := map[string][]*corev1.Pod{}
	for node, pods := range podsOn {
		for _, pod := range pods {
			changed[node] = append(changed[node], r.relax(pod))
		}
	}
	return changed
}

// relax returns a changed copy of a pod that has the rule, and any other pod itself.
func (r relaxation) relax(pod *corev1.Pod) *corev1.Pod {
	if why, _ := r.rule(pod); why == "" {
		return pod
	}
	changed := pod.DeepCopy()
	r.change(&changed.Spec)
	return changed
}

func (c roomCheck) refused(podsOn map[string][]*corev1.Pod) map[string]noRoom {
	s := c.cluster
	nodes := all[*corev1.Node](s.objects)
	in := fit.Cluster{Daemons: fit.DaemonsOf(values[appsv1.DaemonSet](s.objects), len(nodes)), Devices: s.devices.free(s.judge.Devices.Claim)}.
		WithVolumes(values[corev1.PersistentVolume](s.objects), values[storagev1.CSINode](s.objects)).WithFeatures(nodes)
	cluster := s.forEvictions()
	claims := cluster.LocalClaims()
	var hosts, candidates []*drain.Host
	for _, node := range nodes {
		host := drain.HostOf(s.devices.addTo(node), podsOn[node.Name], in, s.now)
		host.IdleVolume = drain.HasIdleVolume(node, podsOn[node.Name], claims, cluster)
		hosts = append(hosts, host)
		if slices.Contains(c.drained, node) {
			candidates = append(candidates, host)
		}
	}
	for _, host := range candidates {
		host.AsSaving()
		// What must not move has its own lines.
		host.Unmovable = ""
		for i := range host.Residents {
			host.Residents[i].Unmovable = ""
		}
	}
	_, kept := drain.Choose(len(candidates), candidates, drain.Cluster{Hosts: func() []*drain.Host { return hosts }})
	refused := map[string]noRoom{}
	for _, k := range kept {
		refused[k.Host.Name] = noRoom{reason: k.Reason}
	}
	return refused
}
