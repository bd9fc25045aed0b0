package scenario

import (
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	resourcev1 "k8s.io/api/resource/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// keepOthers adds the Namespaces, the budgets and the objects for devices, without the configuration for their drivers. It remarks on
// the state of a cluster that is not kept.
func (c *converter) keepOthers() {
	const resourceAPI = "resource.k8s.io/v1"
	for k, object := range c.byKey {
		switch o := object.(type) {
		case *corev1.Namespace:
			c.keep("v1", k, fields{"metadata": metav1.ObjectMeta{Name: o.Name, Labels: o.Labels, Annotations: c.annotationsOf(k, o)}})
		case *corev1.Node:
			c.remarks.add("The cluster starts empty; to compare with your Nodes, use kubectl drover plan")
		case *corev1.PersistentVolumeClaim:
			if o.Spec.VolumeName != "" {
				c.remarks.add("Bound claims get new volumes, which may be in other zones", o.Namespace+"/"+o.Name)
			}
		case *policyv1.PodDisruptionBudget:
			c.keep("policy/v1", k, fields{"spec": o.Spec})
		case *resourcev1.DeviceClass:
			c.keep(resourceAPI, k, fields{"spec": resourcev1.DeviceClassSpec{Selectors: o.Spec.Selectors, ExtendedResourceName: o.Spec.ExtendedResourceName}})
		case *resourcev1.ResourceClaimTemplate:
			c.keep(resourceAPI, k, fields{"spec": deviceClaimOf(o.Spec.Spec.Devices)})
		case *resourcev1.ResourceClaim:
			if owner, _ := ownerOf(o); owner.kind != "Pod" { // a new pod gets a new claim from the template
				c.keep(resourceAPI, k, deviceClaimOf(o.Spec.Devices))
			}
		}
	}
}

// remarkOnKueue says that queues have no effect, if the input has objects of Kueue or names a queue.
func (c *converter) remarkOnKueue() {
	const sentence = "Kueue's queues, quotas and flavors are ignored, so all workloads start at once"
	if len(c.kueue) > 0 {
		c.remarks.addCounts(sentence, c.kueue)
		return
	}
	for k, o := range c.byKey {
		if o.GetLabels()[labelKueueQueue] != "" {
			c.remarks.add(sentence, k.String())
		}
	}
}

func deviceClaimOf(in resourcev1.DeviceClaim) fields {
	return fields{"spec": fields{"devices": resourcev1.DeviceClaim{Requests: in.Requests, Constraints: in.Constraints}}}
}
