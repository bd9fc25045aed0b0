package kubectl

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/internal/protocol/providerevent"
	"github.com/drover-sh/drover/internal/removal/keepreason"
)

// providerError returns what fails at the autoscaler's provider. It is empty if nothing does.
func (s *clusterSnapshot) providerError() string {
	var last *corev1.Event
	for _, event := range all[*corev1.Event](s.objects) {
		isAboutProvider := event.Reason == providerevent.Failed || event.Reason == providerevent.Recovered
		isOfManager := event.InvolvedObject.Kind == "Namespace" && event.Namespace == metav1.NamespaceDefault
		if isAboutProvider && isOfManager && (last == nil || timeOf(event).After(timeOf(last))) {
			last = event
		}
	}
	if last == nil || last.Reason == providerevent.Recovered || !providerevent.Current(s.now.Sub(timeOf(last))) {
		return ""
	}
	return last.Message
}

// addProviderError adds the provider's error if the answer is about a node or about pods that wait for one, and does not have it yet.
func (w *Why) addProviderError(providerError string) {
	concernsMachines := func(l Link) bool { return l.About == "node" || l.About == "request" }
	hasError := func(l Link) bool { return l.About == "provider" || strings.Contains(l.Says, providerError) }
	isRelevant := w.waiting != nil || slices.ContainsFunc(w.Chain, concernsMachines)
	if providerError != "" && isRelevant && !slices.ContainsFunc(w.Chain, hasError) {
		w.add("provider", "The autoscaler reports that %s", sentence(providerError))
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
