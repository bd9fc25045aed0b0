package kubectl

import (
	"context"
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand/read"
)

// This file explains the pods that do not exist.

// creators are the controllers of a namespace, and the warnings about objects that could not be created there.
type creators struct {
	controllers []*controller
	// failures are sorted, the latest first.
	failures []*corev1.Event
}

// readCreators returns those of a namespace, unless the target is a pod.
func (o *objects) readCreators(ctx context.Context, reader client.Reader, namespace string, t target) (creators, error) {
	if find[*corev1.Pod](o, namespace, t.name) != nil && t.matches(reference{kind: podKind, name: t.name}) {
		return creators{}, nil
	}
	found, err := readObjects(ctx, reader, controllerKinds(), client.InNamespace(namespace))
	if err != nil {
		return creators{}, err
	}
	maps.Copy(o.unread, found.unread)
	c := creators{controllers: controllersOf(found)}
	var warnings corev1.EventList
	_ = reader.List(ctx, &warnings, client.InNamespace(namespace), client.MatchingFields{"type": corev1.EventTypeWarning}) // conditions may suffice
	for _, event := range read.Pointers(warnings.Items) {
		isStale := len(found.unread) == 0 && c.isAboutDeleted(event)
		if isFailedCreation(event) && !isStale {
			c.failures = append(c.failures, event)
		}
	}
	slices.SortStableFunc(c.failures, func(a, b *corev1.Event) int { return timeOf(b).Compare(timeOf(a)) })
	return c, nil
}

// isFailedCreation accepts FailedCreate of Kubernetes, and the reasons of operators, such as FailedToCreateWorkerPod and JobCreationFailed.
func isFailedCreation(event *corev1.Event) bool {
	return strings.Contains(event.Reason, "Failed") && strings.Contains(event.Reason, "Creat") && event.InvolvedObject.Kind != podKind.Kind
}

// isAboutDeleted reports whether an event has outlived its controller. A new controller may have the same name.
func (c *creators) isAboutDeleted(event *corev1.Event) bool {
	isBuiltIn := slices.Contains([]string{corev1.GroupName, appsv1.GroupName, batchv1.GroupName}, subjectOf(event).kind.Group)
	return isBuiltIn && !slices.ContainsFunc(c.controllers, func(other *controller) bool { return other.uid == event.InvolvedObject.UID })
}

func subjectOf(event *corev1.Event) reference {
	object := &event.InvolvedObject
	return reference{kind: schema.FromAPIVersionAndKind(object.APIVersion, object.Kind).GroupKind(), name: object.Name}
}

// of returns the kind of a target, and its controllers: the target itself, or parts of it, such as the Jobs of a JobSet.
func (c *creators) of(t target) (kind string, found []*controller) {
	for _, candidate := range c.controllers {
		owner, matches := t.find(append([]reference{candidate.reference}, candidate.owners...))
		// A Deployment has the number of pods and the condition of all its ReplicaSets.
		isPartOfDeployment := owner.kind.Kind == "Deployment" && owner != candidate.reference
		if !matches || isPartOfDeployment {
			continue
		}
		if kind == "" {
			kind = owner.kind.Kind
		}
		if kind == owner.kind.Kind {
			found = append(found, candidate)
		}
	}
	if event := c.lastFailure(t, nil); kind == "" && event != nil {
		kind = event.InvolvedObject.Kind
	}
	return kind, found
}

// lastFailure returns the latest warning about a target; nil if there is none, or if one of its pods was created later.
func (c *creators) lastFailure(t target, pods []*corev1.Pod) *corev1.Event {
	for _, event := range c.failures {
		isLater := func(pod *corev1.Pod) bool { return pod.CreationTimestamp.After(timeOf(event)) }
		if c.isAbout(event, t) && !slices.ContainsFunc(pods, isLater) {
			return event
		}
	}
	return nil
}

// isAbout reports whether an event is about the target, or about one of its ReplicaSets.
func (c *creators) isAbout(event *corev1.Event, t target) bool {
	subject := subjectOf(event)
	isReplicaSetOfTarget := func(other *controller) bool {
		return other.reference == subject && subject.kind.Kind == "ReplicaSet" && slices.ContainsFunc(other.owners, t.matches)
	}
	return t.matches(subject) || slices.ContainsFunc(c.controllers, isReplicaSetOfTarget)
}

// hasPodCount reports whether it is known how many pods an object should have. That is not so for a CronJob or a custom resource.
func (c *creators) hasPodCount(object reference) bool {
	return object.kind.Kind != "CronJob" && slices.ContainsFunc(c.controllers, func(other *controller) bool { return other.reference == object })
}

// explainMissing explains why a target lacks pods. queued: it has a Workload of Kueue, which explains why it is suspended or has ended.
func (s *clusterSnapshot) explainMissing(w *Why, t target, pods []*corev1.Pod, queued bool) {
	_, controllers := s.creators.of(t)
	lacking := slices.DeleteFunc(slices.Clone(controllers), func(c *controller) bool { return c.failure == "" && c.missing(pods) == 0 })
	event := s.creators.lastFailure(t, pods)
	switch {
	case len(lacking) > 0:
		s.explainLack(w, lacking[0], pods)
		if others := len(lacking) - 1; others > 0 {
			w.add("controller", "%s pods, too.", count(others, "other part of it lacks", "other parts of it lack"))
		}
	case event != nil && !s.creators.hasPodCount(subjectOf(event)):
		s.addFailure(w, event)
	case len(controllers) > 0 && !queued && !slices.ContainsFunc(pods, isUnfinished):
		explainIdle(w, t, controllers)
	}
}

func isUnfinished(pod *corev1.Pod) bool { return !podneeds.IsTerminal(pod) }

func isStopping(pod *corev1.Pod) bool { return isUnfinished(pod) && pod.DeletionTimestamp != nil }

// explainIdle explains a target that needs no pod. It names the target itself and its failed parts, or else its first part.
func explainIdle(w *Why, t target, controllers []*controller) {
	named := slices.DeleteFunc(slices.Clone(controllers), func(c *controller) bool { return !c.failed && !t.matches(c.reference) })
	if len(named) == 0 {
		named = controllers[:1]
	}
	for _, c := range named[:min(len(named), maxRows)] {
		w.add("controller", "%s", strings.TrimSpace(c.String()+" needs no pod now. "+c.rule))
	}
}

func (s *clusterSnapshot) explainLack(w *Why, c *controller, pods []*corev1.Pod) {
	if missing := c.missing(pods); missing > 0 {
		w.add("controller", "%s lacks %d of %s. No node helps a pod that does not exist.", c, missing, count(int(c.wanted), "pod", "pods"))
	}
	own := c.ownOf(pods)
	event := s.creators.lastFailure(exactly(c.reference), own)
	stopping := slices.IndexFunc(own, isStopping)
	switch {
	case event != nil:
		s.addFailure(w, event)
	case c.failure != "":
		w.add("controller", "The first error of %s was: %s", c, c.failure)
	case stopping >= 0:
		w.add("controller", "It may wait until the pod %s is gone, which is being deleted.", own[stopping].Name)
	case c.rule != "":
		w.add("controller", "%s", c.rule)
	default:
		w.add("controller", "No condition and no event that you can read says why.")
	}
}

func (s *clusterSnapshot) addFailure(w *Why, event *corev1.Event) {
	w.add("controller", "%s ago, it reported: %s", s.since(timeOf(event)), event.Message)
}
