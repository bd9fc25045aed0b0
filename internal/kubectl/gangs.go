package kubectl

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand/gangs"
)

// readGangs lists the kinds that the gangs of the pods depend on. An error becomes a warning about these pods.
func (o *objects) readGangs(ctx context.Context, reader client.Reader) {
	o.gangs = gangs.NewTracker()
	each(o, func(pod *corev1.Pod) { o.gangs.SetPod(pod) })
	if slices.ContainsFunc(all[*corev1.Pod](o), func(pod *corev1.Pod) bool { return pod.Spec.SchedulingGroup != nil }) {
		for _, kind := range gangs.NativeKinds() {
			_ = o.listGangKind(ctx, reader, kind) // each pod whose group is missing gets a warning
		}
	}
	listed := map[gangs.Kind]error{}
	for {
		unseen := o.gangs.Apply(podneeds.NewRollup()).Unseen
		if len(unseen) == 0 {
			return
		}
		for _, key := range unseen {
			if _, done := listed[key.Kind]; !done {
				listed[key.Kind] = o.listGangKind(ctx, reader, key.Kind)
			}
			o.gangs.Answer(key, nil, cmp.Or(listed[key.Kind], gangs.ErrNotFound))
		}
	}
}

func (o *objects) listGangKind(ctx context.Context, reader client.Reader, kind gangs.Kind) error {
	var list unstructured.UnstructuredList
	list.SetGroupVersionKind(kind.Resource.GroupVersion().WithKind(kind.Name + "List"))
	err := reader.List(ctx, &list)
	if apierrors.IsNotFound(err) || meta.IsNoMatchError(err) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("%w: %w", gangs.ErrNotListed, err)
	}
	for i := range list.Items {
		o.gangs.Set(kind, &list.Items[i])
	}
	return nil
}

// explainGang reports whether the pod's PodGroup keeps it out of the roll-up. The pod may be nil.
func (s *clusterSnapshot) explainGang(w *Why, pod *corev1.Pod) bool {
	s.wantGang(pod)
	if warning := s.gangResult.Warnings[pod]; warning != "" {
		w.add("gang", "Warning: %s.", warning)
	}
	hold, held := s.gangResult.Held[pod]
	if held {
		w.add("gang", "No node is launched for the pod: %s.", strings.TrimSuffix(hold.Message, "."))
	}
	return held
}

// wantGang is for a pod that may be nil. The pods of all namespaces use the quotas of queues and the room of static nodes, on which a gang depends.
func (s *clusterSnapshot) wantGang(pod *corev1.Pod) {
	if pod != nil && gangs.HasGroup(pod) {
		s.wantAllDemand()
	}
}

// gangStops reports whether a pod's PodGroup explains why it has no request. Schedulers do not try a pod whose PodGroup or queue is missing.
func (s *clusterSnapshot) gangStops(pod *corev1.Pod, tried bool) bool {
	s.wantGang(pod)
	return s.gangResult.Held[pod].Cause == gangs.Refused || (!tried && s.gangResult.Warnings[pod] != "")
}

func (pb *planBuilder) noteOnce(note string) {
	if !slices.Contains(pb.Notes, note) {
		pb.Notes = append(pb.Notes, note)
	}
}
