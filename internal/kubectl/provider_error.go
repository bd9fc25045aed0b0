package kubectl

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/protocol/providerevent"
	"github.com/drover-sh/drover/internal/removal/keepreason"
)

// providerError returns what fails at the autoscaler's provider, or that there is none. It is empty if nothing fails.
func (s *clusterSnapshot) providerError() string { return s.problem(providerevent.ProviderFails) }

// problem returns the text of a problem of the autoscaler, or "" if it does not have the problem now.
func (s *clusterSnapshot) problem(p providerevent.Problem) string {
	var events []*corev1.Event
	trusted := sets.New(metav1.NamespaceDefault)
	for _, event := range all[*corev1.Event](s.objects) {
		if event.InvolvedObject.Kind != "Namespace" || (event.Reason != p.Present && event.Reason != p.Ended) {
			continue
		}
		events = append(events, event)
		if event.Namespace == metav1.NamespaceDefault {
			trusted.Insert(event.InvolvedObject.Name)
		}
	}
	events = slices.DeleteFunc(events, func(e *corev1.Event) bool { return !trusted.Has(e.Namespace) })
	if len(events) == 0 {
		return ""
	}
	// The manager writes the event with the text right after the event in the namespace default.
	isPrivate := func(e *corev1.Event) bool { return e.Namespace != metav1.NamespaceDefault }
	last := slices.MaxFunc(events, func(a, b *corev1.Event) int {
		return cmp.Or(timeOf(a).Compare(timeOf(b)), podneeds.CompareBools(isPrivate(a), isPrivate(b)))
	})
	if last.Reason == p.Ended || !providerevent.Current(s.now.Sub(timeOf(last))) {
		return ""
	}
	return last.Message
}

// addProviderError adds the provider's error if the answer is about a node or about pods that wait for one, and does not have it yet.
func (w *Why) addProviderError(providerError string) {
	concernsMachines := func(l Link) bool { return l.About == "node" || l.About == "request" || l.About == "check" }
	hasError := func(l Link) bool { return strings.Contains(l.Says, providerError) }
	isRelevant := w.waiting != nil || slices.ContainsFunc(w.Chain, concernsMachines)
	if providerError != "" && isRelevant && !slices.ContainsFunc(w.Chain, hasError) {
		w.add("provider", "The autoscaler reports that %s", sentence(providerError))
	}
}

// explainFailedLaunch adds the provider's text that a verdict withholds. Only the UpcomingNodes have it, which tenants cannot read.
func (s *clusterSnapshot) explainFailedLaunch(w *Why, verdict string) {
	var last *fleetv1alpha1.UpcomingNode
	for _, un := range s.upcoming {
		hasText := un.Status.Phase == fleetv1alpha1.UpcomingNodeFailed && !strings.Contains(un.Status.Message, providerevent.Withheld)
		if hasText && (last == nil || last.CreationTimestamp.Before(&un.CreationTimestamp)) {
			last = un
		}
	}
	if last != nil && strings.Contains(verdict, providerevent.Withheld) {
		w.add("provider", "The last machine that has failed is %s (%s): %s", last.Name, typeAndZone(last.Spec.Labels), sentence(last.Status.Message))
	}
}

// explainFailedTermination reports whether the provider fails to terminate the node's machine, and explains that.
func (a *nodeAnswer) explainFailedTermination() (fails bool) {
	stays, _ := keepreason.Of(a.node, a.cluster.now) // explainStay reports an invalid annotation
	for _, s := range stays {
		if s.Reason == keepreason.TerminationFails {
			a.add("provider", "The provider cannot terminate the machine, which may still run: %s", sentence(s.Message))
			a.remedy("Remove the cause at the provider, or end the machine yourself. The autoscaler keeps trying.")
			return true
		}
	}
	return false
}
