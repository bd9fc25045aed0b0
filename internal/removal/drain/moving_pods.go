package drain

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podspread"
)

// movingPods describes a group of identical pods that need a node, and the slots where they can go. A slot is the room for one such pod.
type movingPods struct {
	Resident
	// count is the number of pods.
	count int64
	// slotsByHost maps a host to the number of these pods that fit there. It contains only the hosts that the pods may move to.
	slotsByHost map[*simulatedHost]int64
	// totalSlots is the sum of slotsByHost.
	totalSlots int64
	// slotsAtRisk is how many of these slots could be taken by the pods of other groups.
	slotsAtRisk int64
	// hasUnwantedHost is true if the pods also fit on a host that would reduce their workload to fewer zones or to a single node, or that
	// has an idle local volume. Such hosts are not in slotsByHost.
	hasUnwantedHost bool
	// nodesToTaint lists the nodes that need a temporary PreferNoSchedule taint before the eviction. Without the taint, the scheduler might
	// choose one of these unwanted hosts.
	nodesToTaint []string
	// noSlotReason explains why the pods fit nowhere, if totalSlots is zero.
	noSlotReason string
}

// movingPodsFor returns the group of identical pods that the pod's successor belongs to. sourceHost is the pod's current host, or nil if the
// pod is pending.
//
// If c.movingGroups has no such group yet, it returns a new group with a count of zero. addPod adds that group to c.movingGroups.
func (c *placeCheck) movingPodsFor(sourceHost *simulatedHost, pod Resident, wait waitOptions) *movingPods {
	successor := pod.successor()
	for _, group := range c.movingGroups {
		if group.hasSameDestinationsAs(&successor) {
			return group
		}
	}
	if sourceHost == nil {
		return c.newMovingPods(nil, successor, wait)
	}
	if domain := c.findUpcomingDomain(pod); domain != "" {
		return &movingPods{Resident: successor, noSlotReason: "a first node in " + domain + " is on its way, and will count for its spread"}
	}
	// Search as if the pod had already left its host.
	if slices.ContainsFunc(sourceHost.pods, func(other Resident) bool { return other.Name == pod.Name }) {
		sourceHost.node.Release(&pod.Pod, 1)
		defer sourceHost.node.Take(&pod.Pod, 1)
	}
	return c.newMovingPods(sourceHost, successor, wait)
}

// newMovingPods finds the slots for a successor, and the nodes to taint so that the scheduler chooses one of these slots.
//
// Sometimes taints cannot keep the scheduler away from the unwanted nodes. In a drain that only saves cost, the pod then gets no slots and
// has to stay. In any other drain, the pod moves without the taints.
func (c *placeCheck) newMovingPods(sourceHost *simulatedHost, successor Resident, wait waitOptions) *movingPods {
	group, options := c.findSlots(sourceHost, successor, wait)
	obstacle := c.steeringObstacle(group, options)
	if obstacle == "" || group.totalSlots == 0 {
		return group
	}
	if sourceHost.isRemovedToSaveCost() { // a saving is not worth the risk to the workload's spread
		const risk = "the scheduler may choose one that narrows its spread or has an idle local volume, and "
		return &movingPods{Resident: successor, noSlotReason: risk + obstacle}
	}
	// The node has to be replaced. The drain cannot wait for the unwanted nodes to fill up, so it accepts that the workload may end up less
	// spread out.
	group.nodesToTaint = nil
	return group
}

// findSlots examines all hosts, and returns the slots for a successor. It also returns a summary of the nodes that the scheduler could
// pick, which tells whether taints can guide its choice.
func (c *placeCheck) findSlots(sourceHost *simulatedHost, successor Resident, wait waitOptions) (*movingPods, *podspread.Options) {
	group := &movingPods{Resident: successor, slotsByHost: map[*simulatedHost]int64{}}
	spread := newSpreadCheck(c.sim, sourceHost, successor, wait)
	options := spread.width.Options(successor.Tolerations)
	refusals := map[string]int{}
	for _, host := range c.sim.hosts {
		slots, refusal := host.schedulerSlots(sourceHost, &group.Resident, spread)
		if refusal == "" {
			refusal = group.avoidIdleVolume(host, sourceHost, &options)
		}
		if refusal == "" {
			refusal = group.addSchedulableHost(host, slots, spread.width, &options)
		}
		if refusal != "" && host != sourceHost {
			refusals[refusal]++
		}
	}
	group.noSlotReason = summarizeRefusals(refusals)
	return group, &options
}

// avoidIdleVolume returns the host's idleVolumeRefusal. If there is one, it adds the host to nodesToTaint. A retiring host needs the taint,
// too, because the other hosts may retire as well.
func (m *movingPods) avoidIdleVolume(host, sourceHost *simulatedHost, options *podspread.Options) (refusal string) {
	refusal = host.idleVolumeRefusal(sourceHost)
	if refusal != "" {
		m.hasUnwantedHost = true
		m.nodesToTaint = append(m.nodesToTaint, host.Name)
		options.AddTempting(host.Taints, false)
	}
	return refusal
}

// addSchedulableHost examines a host on which the scheduler could put the pods. Normally it adds the host's slots to m and returns "".
//
// It returns a refusal instead if the host would leave the workload in fewer zones or on a single node. If the scheduler might choose that
// host, it also adds the host to nodesToTaint. A retiring host can be refused too, see retiringRefusal.
//
// If the host has usable slots or needs a taint, it is also recorded in the options. The caller uses them to check that the taints will
// work.
func (m *movingPods) addSchedulableHost(host *simulatedHost, slots int32, width widthCheck, options *podspread.Options) (refusal string) {
	isUnmanaged := host.Machine == ""
	if width.needsSteeringTaint(host) {
		m.nodesToTaint = append(m.nodesToTaint, host.Name)
		options.Add(width.placeOf(host), host.Taints, isUnmanaged)
	}
	if refusal := width.refusal(host); refusal != "" {
		m.hasUnwantedHost = true
		return refusal
	}
	if refusal := width.retiringRefusal(host); refusal != "" {
		return refusal
	}
	m.slotsByHost[host] = int64(slots)
	m.totalSlots += int64(slots)
	options.Add(width.placeOf(host), host.Taints, isUnmanaged)
	return ""
}

// steeringObstacle returns why a PreferNoSchedule taint cannot keep the pods off the nodes in nodesToTaint. It returns "" if the
// taint will work, or is not needed.
func (c *placeCheck) steeringObstacle(group *movingPods, options *podspread.Options) string {
	s := c.pass.step
	if len(group.nodesToTaint) > 0 && s.now.Before(s.steerer.forbiddenUntil) {
		return "the manager may not set the taint " + podspread.Steering.Key
	}
	return options.Obstacle()
}

// schedulerSlots returns how many such successors fit on the host, or why the scheduler would not put one there now.
func (h *simulatedHost) schedulerSlots(sourceHost *simulatedHost, successor *Resident, spread *spreadCheck) (slots int32, refusal string) {
	slots, refusal = h.slotsFor(sourceHost, successor)
	if refusal != "" {
		return 0, refusal
	}
	return slots, cmp.Or(h.affinityRefusal(successor), h.terminatingPodRefusal(successor), spread.hardConstraintRefusal(h))
}

// terminatingPodRefusal returns why the pod conflicts with a terminating pod on the host, or "" if it does not. The conflict is an
// anti-affinity or a host port. It can last for the whole grace period of the terminating pod.
func (h *Host) terminatingPodRefusal(pod *Resident) string {
	if len(h.terminatingPods) == 0 || pod.Pending {
		return ""
	}
	// Check the pod against a node that has only the terminating pods, and ignore resources.
	node := fit.Cluster{}.New(h.Name, h.Labels, nil, nil)
	node.TakeEach(h.terminatingPods)
	withoutRequests := pod.Pod
	withoutRequests.Resources = nil
	_, refusal := node.Fits(&withoutRequests)
	return refusal
}

// findUpcomingDomain returns a topology domain, such as a zone, that is about to get its first node. The new domain could block the pod's
// successor. It returns "" if there is no such domain. Only a pod with a volume and a hard spread constraint is at risk.
//
// Once that node registers, the scheduler counts a new domain with zero pods. The successor cannot go to the new domain because of its
// volume, nor to its current domain because of maxSkew. So the successor could stay pending forever.
func (c *placeCheck) findUpcomingDomain(pod Resident) string {
	if !pod.Zonal {
		return ""
	}
	for _, constraint := range pod.Spread {
		key := constraint.TopologyKey
		if constraint.WhenUnsatisfiable != corev1.DoNotSchedule || key == corev1.LabelHostname {
			continue
		}
		for _, machine := range c.pass.step.feed.Starting {
			if domain := machine.Labels[key]; domain != "" && !c.sim.hasHostIn(key, domain) {
				return domain
			}
		}
	}
	return ""
}

// hasHostIn reports whether any host is in the given domain of a topology key.
func (s *simulation) hasHostIn(topologyKey, domain string) bool {
	return slices.ContainsFunc(s.hosts, func(host *simulatedHost) bool { return host.domain(topologyKey) == domain })
}

// hasSameDestinationsAs reports whether the pod can go to the same hosts as the pods of this group.
func (m *movingPods) hasSameDestinationsAs(pod *Resident) bool {
	isSameKindOfPod := m.ProfileID == pod.ProfileID && m.workload == pod.workload
	if !isSameKindOfPod || m.Pending != pod.Pending {
		return false
	}
	if pod.Pending {
		return true
	}
	// If a running pod has a volume or belongs to a pod group, its possible destinations depend on its current host.
	return !pod.Zonal && pod.Group == nil
}

// couldCrowdOut reports whether evicting one more pod of this group could leave too few slots for the other group.
func (m *movingPods) couldCrowdOut(other *movingPods) bool {
	taken := m.slotsTakenFrom(other)
	spareSlots := other.totalSlots - other.slotsAtRisk - other.count
	return taken > 0 && taken > spareSlots
}

// slotsTakenFrom returns how many of the other group's slots one pod of this group can use up, in the worst case. For example, a pod that
// requests 4 CPUs can use up two slots of pods that request 3 CPUs.
func (m *movingPods) slotsTakenFrom(other *movingPods) (slots int64) {
	usesDevices := m.Devices != nil || other.Devices != nil
	for host := range m.slotsByHost {
		if _, shared := other.slotsByHost[host]; !shared {
			continue
		}
		slots = max(slots, 1, m.deviceSlotsTakenFrom(other, host))
		if !usesDevices {
			break // without devices, all shared hosts give the same result
		}
	}
	if slots == 0 {
		return 0 // the pods share no host
	}
	for resource, otherRequest := range other.Resources {
		if otherRequest > 0 {
			ratioRoundedUp := (m.Resources[resource]-1)/otherRequest + 1
			slots = max(slots, ratioRoundedUp)
		}
	}
	return min(slots, other.totalSlots)
}

// deviceSlotsTakenFrom returns how many slots the other group loses if the host's devices are allocated to one pod of this group.
func (m *movingPods) deviceSlotsTakenFrom(other *movingPods, host *simulatedHost) int64 {
	freeDevices := host.node.Devices
	if freeDevices == nil {
		return 0
	}
	slotsBefore := other.slotsByHost[host]
	slotsAfter := freeDevices.With(&m.Profile, 1).Room(&other.Profile, int32(slotsBefore))
	return slotsBefore - int64(slotsAfter)
}
