package kubectl

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/backlog"
	"github.com/drover-sh/drover/internal/kueue/messages"
)

// explainHolder names the admitted job that holds the room for which one of the workloads waits. It finds that job only if the user may
// read its Workload.
func (s *clusterSnapshot) explainHolder(w *Why, waiting []*kueue.Workload) {
	for _, workload := range waiting {
		uid, found := messages.HolderOf(chosenMessage(workload))
		if !found {
			continue
		}
		readable := all[*kueue.Workload](s.objects)
		if i := slices.IndexFunc(readable, func(other *kueue.Workload) bool { return string(other.UID) == uid }); i >= 0 {
			s.addHolder(w, readable[i])
		} else {
			want[*kueue.Workload](s.objects, selection{})
		}
		return
	}
}

func (s *clusterSnapshot) addHolder(w *Why, holder *kueue.Workload) {
	if backlog.IsVariant(holder) {
		parent := indexWorkloads(s.objects, holder.Namespace).byName[metav1.GetControllerOfNoCopy(holder).Name]
		holder = cmp.Or(parent, holder)
	}
	job := reference{kind: workloadKind, name: holder.Name}
	if owners := ownersOfWorkload(holder); len(owners) > 0 {
		job = owners[0]
	}
	name := fmt.Sprintf("%s %s/%s", job.kind.Kind, holder.Namespace, job.name)
	if holder.Namespace != s.namespace && !seesAll[*corev1.Pod](s.objects) {
		w.add("kueue", "The admitted job that holds the capacity is %s.", name)
		return
	}
	index := indexWorkloads(s.objects, holder.Namespace)
	if slices.ContainsFunc(allIn[*corev1.Pod](s.objects, holder.Namespace), func(pod *corev1.Pod) bool { return index.ofPod(pod) == holder }) {
		w.add("kueue", "The admitted job that holds the capacity is %s. Some of its pods have no node.", name)
		return
	}
	w.add("kueue", "The admitted job that holds the capacity is %s. It has no pods: see kubectl events -n %s", name, holder.Namespace)
}
