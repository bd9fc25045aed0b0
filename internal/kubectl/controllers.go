package kubectl

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// controllerKinds are the kinds of Kubernetes that create pods.
func controllerKinds() []client.ObjectList {
	return []client.ObjectList{&appsv1.DeploymentList{}, &appsv1.StatefulSetList{}, &appsv1.DaemonSetList{}, &appsv1.ReplicaSetList{},
		&batchv1.JobList{}, &batchv1.CronJobList{}, &corev1.ReplicationControllerList{}}
}

// controller is an object of one of controllerKinds.
type controller struct {
	reference
	uid types.UID
	// owners are the objects that it is a part of.
	owners []reference
	// wanted is the number of pods that it should have now.
	wanted int32
	// failure is the message of its condition ReplicaFailure. Kubernetes keeps the first message while any error lasts.
	failure string
	// failed: it is a Job that has failed for good.
	failed bool
	// rule is a sentence about a setting or a state because of which it creates no pods. It may be empty.
	rule string
}

func (c *controller) String() string { return c.kind.Kind + " " + c.name }

// ownOf returns those pods that belong to the controller.
func (c *controller) ownOf(pods []*corev1.Pod) []*corev1.Pod {
	return slices.DeleteFunc(slices.Clone(pods), func(pod *corev1.Pod) bool { return !slices.Contains(ownersOfPod(pod), c.reference) })
}

// missing returns how many pods the controller still has to create.
func (c *controller) missing(pods []*corev1.Pod) int {
	active := slices.DeleteFunc(c.ownOf(pods), func(pod *corev1.Pod) bool { return !isUnfinished(pod) || isStopping(pod) })
	return max(int(c.wanted)-len(active), 0)
}

// controllersOf returns the controllers among the objects.
func controllersOf(o *objects) (found []*controller) {
	for _, list := range controllerKinds() {
		for _, object := range o.sorted(kindOf(list)) {
			found = append(found, newController(object))
		}
	}
	return found
}

func newController(object client.Object) *controller {
	kind := schema.GroupKind{Group: appsv1.GroupName, Kind: reflect.TypeOf(object).Elem().Name()}
	c := &controller{reference: reference{kind: kind, name: object.GetName()}, uid: object.GetUID(), owners: ownersByLabels(object)}
	if owner := metav1.GetControllerOfNoCopy(object); owner != nil {
		c.owners = append(c.owners, referenceTo(owner))
	}
	switch o := object.(type) {
	case *appsv1.Deployment:
		c.setDeployment(o)
	case *appsv1.ReplicaSet:
		c.setReplicas(o.Spec.Replicas)
		for _, condition := range o.Status.Conditions {
			c.setFailure(string(condition.Type), condition.Status, condition.Message)
		}
	case *corev1.ReplicationController:
		c.kind.Group = corev1.GroupName
		c.setReplicas(o.Spec.Replicas)
		for _, condition := range o.Status.Conditions {
			c.setFailure(string(condition.Type), condition.Status, condition.Message)
		}
	case *appsv1.StatefulSet:
		c.setReplicas(o.Spec.Replicas)
		if o.Spec.PodManagementPolicy != appsv1.ParallelPodManagement && o.Status.ReadyReplicas < o.Status.Replicas {
			c.rule = "It creates the next pod only when the earlier ones are Ready."
		}
	case *appsv1.DaemonSet:
		c.wanted = o.Status.DesiredNumberScheduled
		if c.wanted == 0 && o.Status.ObservedGeneration > 0 {
			c.rule = "No node matches its node selector, affinity and tolerations."
		}
	case *batchv1.Job:
		c.kind.Group = batchv1.GroupName
		c.setJob(o)
	case *batchv1.CronJob:
		c.kind.Group = batchv1.GroupName
		c.rule = fmt.Sprintf("It creates Jobs on the schedule %q.", o.Spec.Schedule)
		if ptr.Deref(o.Spec.Suspend, false) {
			c.rule = suspended
		}
	}
	if object.GetDeletionTimestamp() != nil {
		c.wanted = 0
		c.rule = "It is being deleted."
	}
	return c
}

const suspended = "It is suspended: spec.suspend is true."

func (c *controller) setReplicas(replicas *int32) {
	c.wanted = ptr.Deref(replicas, 1)
	if c.wanted == 0 {
		c.rule = "It is scaled to 0 replicas."
	}
}

func (c *controller) setFailure(conditionType string, status corev1.ConditionStatus, message string) {
	if conditionType == string(appsv1.DeploymentReplicaFailure) && status == corev1.ConditionTrue {
		c.failure = message
	}
}

func (c *controller) setDeployment(d *appsv1.Deployment) {
	c.setReplicas(d.Spec.Replicas)
	if d.Spec.Paused && c.wanted > 0 {
		c.rule = "It is paused: spec.paused is true."
	}
	for _, condition := range d.Status.Conditions {
		c.setFailure(string(condition.Type), condition.Status, condition.Message)
		if condition.Reason == "ReplicaSetCreateError" {
			c.failure = condition.Message
		}
	}
}

func (c *controller) setJob(job *batchv1.Job) {
	for _, condition := range job.Status.Conditions {
		switch {
		case condition.Status != corev1.ConditionTrue:
		case condition.Type == batchv1.JobComplete || condition.Type == batchv1.JobSuccessCriteriaMet:
			c.rule = "It is complete."
			return
		case condition.Type == batchv1.JobFailed || condition.Type == batchv1.JobFailureTarget:
			c.failed = true
			c.rule = fmt.Sprintf("It has failed with %s: %s.", condition.Reason, condition.Message)
			return
		}
	}
	if job.Status.Failed > 0 {
		c.rule = fmt.Sprintf("%s failed. A Job waits before it replaces a failed pod.", count(int(job.Status.Failed), "pod has", "pods have"))
	}
	manager := ptr.Deref(job.Spec.ManagedBy, batchv1.JobControllerName)
	parallelism := ptr.Deref(job.Spec.Parallelism, 1)
	switch {
	case ptr.Deref(job.Spec.Suspend, false) && job.Labels["kueue.x-k8s.io/queue-name"] != "":
		c.rule = "Kueue keeps it suspended until it admits a Workload for it. If there is none, check the job's priority class and Kueue's log."
	case ptr.Deref(job.Spec.Suspend, false):
		c.rule = suspended
	case manager != batchv1.JobControllerName:
		c.rule = "It is managed by " + manager + "."
	case parallelism == 0:
		c.rule = "Its parallelism is 0."
	case job.Spec.Completions != nil:
		ended := job.Status.Succeeded + countIndexes(ptr.Deref(job.Status.FailedIndexes, ""))
		c.wanted = min(parallelism, *job.Spec.Completions-ended)
	case job.Status.Succeeded == 0: // without completions, no pod is created after the first success
		c.wanted = parallelism
	}
}

// countIndexes counts the indexes in a list such as "1,3-5".
func countIndexes(list string) (n int32) {
	for interval := range strings.SplitSeq(list, ",") {
		from, to, isRange := strings.Cut(interval, "-")
		if !isRange {
			to = from
		}
		first, firstErr := strconv.ParseInt(from, 10, 32)
		last, lastErr := strconv.ParseInt(to, 10, 32)
		if firstErr == nil && lastErr == nil {
			n += int32(last - first + 1)
		}
	}
	return n
}
