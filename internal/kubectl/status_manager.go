package kubectl

import (
	"reflect"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// managerName is the name of the manager's Deployment.
const managerName = "drover-manager"

// lacksManager reports whether there is no Deployment of the manager, and no sign of a manager that runs outside of the cluster. It is false
// if the user may not read these kinds.
func (s *clusterSnapshot) lacksManager() bool {
	kinds := []reflect.Type{reflect.TypeFor[*appsv1.Deployment](), reflect.TypeFor[*fleetv1alpha1.AvailableCapacity](), reflect.TypeFor[*corev1.Event]()}
	if slices.ContainsFunc(kinds, func(kind reflect.Type) bool { return s.found[kind] == nil }) {
		return false
	}
	hasDeployment := slices.ContainsFunc(all[*appsv1.Deployment](s.objects), func(d *appsv1.Deployment) bool { return d.Name == managerName })
	hasOfferings := len(all[*fleetv1alpha1.AvailableCapacity](s.objects)) > 0
	hasReport := slices.ContainsFunc(all[*corev1.Event](s.objects), func(e *corev1.Event) bool { return e.InvolvedObject.Kind == "Namespace" })
	return !hasDeployment && !hasOfferings && !hasReport
}
