package kubectl

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/dynamic-resource-allocation/resourceclaim"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/devices"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// explainClaims adds details to a decision against a pod's ResourceClaims. It adds nothing to other decisions.
func (s *clusterSnapshot) explainClaims(w *Why, pod *corev1.Pod, d podneeds.Decision) {
	switch d.Reason {
	case podneeds.ReasonNoOfferingHasDevices:
		s.explainOffered(w, s.judge.Profile(pod))
		w.add("remedy", "Change the pod's requests for devices%s, or add an offering with such devices.", claimsText(pod))
	case podneeds.ReasonResourceClaimInvalid:
		w.add("remedy", "Correct the pod's requests for devices%s, or the selectors of their DeviceClasses. A claim cannot be edited: "+
			"replace it or its template, and create the pod again.", claimsText(pod))
	}
}

// explainSchedulerError explains a pod whose last attempt has ended with an error.
func explainSchedulerError(w *Why, pod *corev1.Pod, message string) {
	w.add("request", "A new node does not help while the scheduler ends each attempt with this error.")
	if strings.Contains(message, "no such key") {
		w.add("remedy", `A selector%s reads an attribute that the devices of one node lack. Test for it first: "name" in device.attributes["driver"] && ...`,
			claimsText(pod))
	}
}

// claimsText names a pod's ResourceClaims in parentheses. It is empty if there are none.
func claimsText(pod *corev1.Pod) string {
	var names []string
	for i := range pod.Spec.ResourceClaims {
		if name, _, err := resourceclaim.Name(pod, &pod.Spec.ResourceClaims[i]); err == nil && name != nil {
			names = append(names, *name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return " (ResourceClaim " + strings.Join(names, ", ") + ")"
}

// explainOffered describes the devices of the offerings whose labels and taints admit a pod.
func (s *clusterSnapshot) explainOffered(w *Why, p podneeds.Profile) {
	var texts, unknown []string
	names := map[string][]string{}
	for _, o := range catalogueOf(s.objects) {
		if template := podneeds.TemplateOf(o); !template.Admits(p) {
			continue
		}
		if s.devices.mayServeUnseen(o, p.Devices) {
			unknown = append(unknown, o.Name)
		}
		if text := offeredDevices(o); text != "" {
			if names[text] == nil {
				texts = append(texts, text)
			}
			names[text] = append(names[text], o.Name)
		}
	}
	const most = 5
	for _, text := range texts[:min(len(texts), most)] {
		w.add("devices", "A node of %s has %s.", firstOf(names[text], 3), text)
	}
	if len(texts) > most {
		w.add("devices", "kubectl drover status shows the devices of the other offerings.")
	}
	if len(unknown) > 0 {
		w.add("devices", "The devices of %s are unknown.", firstOf(unknown, 3))
	}
}

// explainLearning explains a node that is launched to learn its devices. It adds nothing for other nodes.
func (a *nodeAnswer) explainLearning(un *fleetv1alpha1.UpcomingNode) {
	var workloads []string
	learns := false
	for id := range un.Spec.Plan {
		if need, found := strings.CutPrefix(id, devices.LearnPrefix); found {
			learns = true
			workloads = append(workloads, a.cluster.workloadsOf(need)...)
		}
	}
	if !learns {
		return
	}
	slices.Sort(workloads)
	whose := "pending pods"
	if len(workloads) > 0 {
		whose = firstOf(slices.Compact(workloads), 3)
	}
	a.add("devices", "It is launched to learn whether its devices match the ResourceClaims of %s.", whose)
	a.remedy("To avoid such launches, describe the devices in the field devices of the offering.")
}
