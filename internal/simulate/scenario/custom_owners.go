package scenario

import (
	"cmp"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// customOwners finds the custom resource that has created an object, directly or through others. The resource stands for such objects,
// unless it is left out: the cluster of a finished RayJob may still run.
type customOwners struct {
	objects map[key]metav1.Object
	// byKey has the custom resources that are not left out. A RayJob is also there under the key of its RayCluster, which the input may lack.
	byKey map[key]*custom
}

func (c *converter) customOwners() customOwners {
	owners := customOwners{objects: c.byKey, byKey: map[key]*custom{}}
	var rayJobs []*custom
	for _, o := range all[*custom](c.Objects) {
		if whyLeftOut(o) != "" {
			continue
		}
		owners.byKey[keyOf(o)] = o
		if o.rayCluster != "" {
			rayJobs = append(rayJobs, o)
		}
	}
	for _, job := range rayJobs {
		owners.byKey[key{kind: kindRayCluster, namespace: job.Namespace, name: job.rayCluster}] = job
	}
	return owners
}

// maxOwnerDepth ends the search if owners form a circle. The workers of a LeaderWorkerSet have four owners above them.
const maxOwnerDepth = 6

// of returns the topmost custom resource above an object, or nil.
func (c customOwners) of(o metav1.Object) (top *custom) {
	for depth := 0; o != nil && depth < maxOwnerDepth; depth++ {
		owner, owned := ownerOf(o)
		if !owned {
			break
		}
		top = cmp.Or(c.byKey[owner], c.namedByLabel(o), top)
		o = c.objects[owner]
	}
	return top
}

// namedByLabel helps if the input lacks the owners in between, such as the Jobs of a JobSet.
func (c customOwners) namedByLabel(o metav1.Object) *custom {
	for name, kind := range customKinds {
		found := c.byKey[key{kind: name, namespace: o.GetNamespace(), name: o.GetLabels()[kind.nameLabel]}]
		if found != nil {
			return found
		}
	}
	return nil
}

// groupPods returns the pods of each custom resource that are not left out.
func (c customOwners) groupPods(pods []*corev1.Pod) map[*custom][]*corev1.Pod {
	grouped := map[*custom][]*corev1.Pod{}
	for _, pod := range pods {
		if owner := c.of(pod); owner != nil && whyLeftOut(pod) == "" {
			grouped[owner] = append(grouped[owner], pod)
		}
	}
	return grouped
}
