package admission

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/harness/builders"
)

// requestOf returns a rig with the request that Kueue makes for a job with one pod set.
func requestOf(t *testing.T, job *kueue.Workload) (*requestRig, *autoscalingv1.ProvisioningRequest, *kueue.Workload) {
	t.Helper()
	r, pr, wl := ofWorkload(t, nil, kueue.PodSet{Name: "main", Count: job.Spec.PodSets[0].Count})
	r.change(t, wl, func() {
		wl.OwnerReferences = job.OwnerReferences
		wl.Spec.PodSets = job.Spec.PodSets
	})
	template := podTemplate(*podSpec(job))
	template.Name = "ppt-pr-main"
	template.Template.Labels = job.Spec.PodSets[0].Template.Labels
	if err := r.Client.Update(t.Context(), template); err != nil {
		t.Fatal(err)
	}
	return r, pr, wl
}

func awaitsTopology(wl *kueue.Workload) {
	wl.Status.Admission.PodSetAssignments[0].DelayedTopologyRequest = new(kueue.DelayedTopologyRequestStatePending)
}

func TestASpreadThatHonorsAffinityDoesNotCountIfKueuePlacesThePods(t *testing.T) {
	for policy, passes := range map[corev1.NodeInclusionPolicy]bool{corev1.NodeInclusionPolicyHonor: true, corev1.NodeInclusionPolicyIgnore: false} {
		job := smallPodsOf("Job", spreadBy(corev1.LabelHostname, 1))
		podSpec(job).TopologySpreadConstraints[0].NodeAffinityPolicy = &policy
		t.Run("the check, "+string(policy), func(t *testing.T) {
			l := newTimeline(t, defaultSpec, exact, 0)
			flavor := &kueue.ResourceFlavor{ObjectMeta: metav1.ObjectMeta{Name: "gpu"}}
			l.update(flavor, func() { flavor.Spec.TopologyName = new(kueue.TopologyReference("hosts")) })
			l.ready(2)
			l.create(builders.Pod("other", "full").Requests("cpu", "96").Node("n2").Obj())
			l.submit(job.DeepCopy())
			if state := l.workload("w").Status.AdmissionChecks[0]; (state.State == kueue.CheckStateReady) != passes {
				t.Errorf("the check is %s: %s", state.State, state.Message)
			}
		})
		t.Run("the class, "+string(policy), func(t *testing.T) {
			r, pr, wl := requestOf(t, job)
			r.change(t, wl, func() { awaitsTopology(wl) })
			r.addNodes(t, "r", 0, 2)
			r.add(t, builders.Pod("other", "full").Requests("cpu", "96").Node("r-1").Obj())
			r.pass(t)
			if spread := r.acknowledge(t)[0].Spec.TopologySpread; (len(spread) == 0) != passes {
				t.Errorf("the autoscaler is asked for the spread %v", spread)
			}
			r.pass(t)
			if c := r.condition(t, pr, autoscalingv1.Provisioned); (c.Status == metav1.ConditionTrue) != passes {
				t.Errorf("Provisioned is %s: %s", c.Status, c.Message)
			}
		})
	}
}

func TestTheReplicasOfAJobSetAreNotOneGroup(t *testing.T) {
	term := func(topologyKey string, same, other []string) []corev1.PodAffinityTerm {
		return []corev1.PodAffinityTerm{{TopologyKey: topologyKey, LabelSelector: selecting("app", "train"), MatchLabelKeys: same, MismatchLabelKeys: other}}
	}
	together := func(key string) *corev1.Affinity {
		return &corev1.Affinity{PodAffinity: &corev1.PodAffinity{RequiredDuringSchedulingIgnoredDuringExecution: term("rack", []string{key}, nil)}}
	}
	apart := func(same, other []string) *corev1.Affinity {
		terms := term(corev1.LabelHostname, same, other)
		return &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{RequiredDuringSchedulingIgnoredDuringExecution: terms}}
	}
	for name, c := range map[string]struct {
		affinity *corev1.Affinity
		cpus     string
		// replicas is 0 if the Workload does not show them.
		replicas int32
		passes   bool
	}{
		"each Job in a rack":           {affinity: together("job-name"), cpus: "24", replicas: 4, passes: true},
		"by the key of the Job":        {affinity: together("jobset.sigs.k8s.io/job-key"), cpus: "24", replicas: 4, passes: true},
		"the replicas are unknown":     {affinity: together("job-name"), cpus: "24", passes: true},
		"the only Job in a rack":       {affinity: together("job-name"), cpus: "24", replicas: 1},
		"the whole JobSet in a rack":   {affinity: together("jobset.sigs.k8s.io/jobset-name"), cpus: "24", replicas: 4},
		"the pods of a Job apart":      {affinity: apart([]string{"batch.kubernetes.io/controller-uid"}, nil), cpus: "1", replicas: 4, passes: true},
		"two Jobs on different nodes":  {affinity: apart(nil, []string{"job-name"}), cpus: "1", replicas: 2, passes: true},
		"all pods of the JobSet apart": {affinity: apart(nil, nil), cpus: "1", replicas: 4},
	} {
		job := changed(reservedFor("w", 8, 0), requesting(corev1.ResourceCPU, c.cpus))
		job.OwnerReferences = []metav1.OwnerReference{{Kind: "JobSet", Name: "set", UID: "job-uid", Controller: new(true)}}
		job.Spec.PodSets[0].Template.Labels = map[string]string{"app": "train"}
		podSpec(job).Affinity = c.affinity
		if c.replicas > 0 {
			job.Spec.PodSets[0].TopologyRequest = &kueue.PodSetTopologyRequest{SubGroupCount: &c.replicas}
		}
		t.Run("the check, "+name, func(t *testing.T) {
			l := newTimeline(t, defaultSpec, exact, 0)
			l.ready(1, "rack", "r0")
			l.ready(1, "rack", "r1")
			l.submit(job.DeepCopy())
			if state := l.workload("w").Status.AdmissionChecks[0]; (state.State == kueue.CheckStateReady) != c.passes {
				t.Errorf("the check is %s: %s", state.State, state.Message)
			}
		})
		t.Run("the class, "+name, func(t *testing.T) {
			r, pr, _ := requestOf(t, job)
			for rack := range 2 {
				r.addNodes(t, fmt.Sprint("r", rack), 0, 1)
			}
			r.pass(t)
			r.acknowledge(t)
			r.pass(t)
			if cond := r.condition(t, pr, autoscalingv1.Provisioned); (cond.Status == metav1.ConditionTrue) != c.passes {
				t.Errorf("Provisioned is %s: %s", cond.Status, cond.Message)
			}
		})
	}
}
