package kubectl

import (
	"fmt"
	"strings"
	"testing"
)

func yamlWarning(apiVersion, kind, name, reason, at string) string {
	return yamlObject("v1", "Event", "namespace: shop, name: e", fmt.Sprintf(
		"type: Warning\nreason: %s\nmessage: exceeded quota\nlastTimestamp: '2026-01-01T%s:00Z'\ninvolvedObject: {apiVersion: %s, kind: %s, name: %s}",
		reason, at, apiVersion, kind, name))
}

func TestWhyExplainsThePodsThatDoNotExist(t *testing.T) {
	apps := func(kind, name, rest string) string {
		return yamlObject("apps/v1", kind, "namespace: shop, name: "+name, rest)
	}
	job := func(meta, rest string) string {
		return yamlObject("batch/v1", "Job", "namespace: shop, name: w-h, "+meta, rest)
	}
	ownedBy := func(apiVersion, kind string) string {
		return fmt.Sprintf("ownerReferences: [{apiVersion: %s, kind: %s, name: w, uid: u, controller: true}]", apiVersion, kind)
	}
	ended := func(condition string) string {
		return "status: {conditions: [{type: " + condition + ", status: 'True'}]}"
	}
	const failure = "\nstatus: {conditions: [{type: ReplicaFailure, status: 'True', message: exceeded quota}]}"
	replica := yamlPod("p", "a", "ReplicaSet", "", "")
	stateful := yamlPod("p", "a", "StatefulSet", "creationTimestamp: '2026-01-01T11:30:00Z'", "")
	ordered := apps("StatefulSet", "w-h", "spec: {replicas: 3}\nstatus: {replicas: 1}")
	pending := strings.Replace(replica, "phase: Running", "phase: Pending, containerStatuses: [{name: c, state: {waiting: {reason: ErrImagePull}}}]", 1)
	for name, tc := range map[string]struct {
		target  string
		objects []string
		want    []string
	}{
		"all pods exist":    {"deploy/w", []string{replica, apps("Deployment", "w", "")}, []string{"not controller"}},
		"some are missing":  {"deploy/w", []string{replica, apps("Deployment", "w", "spec: {replicas: 5}"+failure)}, []string{"lacks 4 of 5 pods", "exceeded quota"}},
		"all are missing":   {"w", []string{apps("Deployment", "w", failure)}, []string{"Deployment shop/w", "lacks 1 of 1 pod", "exceeded quota"}},
		"a blocked rollout": {"deploy/w", []string{replica, apps("Deployment", "w", failure)}, []string{"not lacks", "exceeded quota"}},
		"a second mistake after the first": {"deploy/w", []string{apps("Deployment", "w", strings.Replace(failure, "exceeded quota", "no account", 1)),
			apps("ReplicaSet", "w-h, "+ownedBy("apps/v1", "Deployment"), ""), yamlWarning("apps/v1", "ReplicaSet", "w-h", "FailedCreate", "11:50")},
			[]string{"exceeded quota", "not no account"}},
		"indexes that have failed for good": {"job/w-h", []string{job("", "spec: {completions: 10, parallelism: 10}\nstatus: {succeeded: 5, failedIndexes: '1,3-5'}")},
			[]string{"lacks 1 of 1 pod"}},
		"a failed part": {"jobset/w", []string{strings.Replace(job(ownedBy("jobset.x-k8s.io/v1alpha2", "JobSet"), ended("Complete")), "w-h", "w-a", 1),
			job(ownedBy("jobset.x-k8s.io/v1alpha2", "JobSet"), ended("FailureTarget"))}, []string{"Job w-h needs no pod now. It has failed", "not complete"}},
		"containers that do not start": {"p", []string{strings.Replace(replica, "phase: Running", "phase: Pending", 1)}, []string{"have not started"}},
		"no replicas":                  {"deploy/w", []string{apps("Deployment", "w", "spec: {replicas: 0}")}, []string{"scaled to 0"}},
		"no known cause":               {"deploy/w", []string{apps("Deployment", "w", "")}, []string{"No condition and no event"}},
		"a recent warning": {"sts/w-h", []string{stateful, ordered, yamlWarning("apps/v1", "StatefulSet", "w-h", "FailedCreate", "11:50")},
			[]string{"lacks 2 of 3 pods", "10m ago, it reported: exceeded quota"}},
		"a warning before the last pod": {"sts/w-h", []string{stateful, ordered, yamlWarning("apps/v1", "StatefulSet", "w-h", "FailedCreate", "11:20")},
			[]string{"not quota", "only when the earlier ones are Ready"}},
		"a warning about an earlier StatefulSet": {"sts/w-h", []string{apps("StatefulSet", "w-h, uid: new", ""),
			yamlWarning("apps/v1", "StatefulSet", "w-h, uid: old", "FailedCreate", "11:50")}, []string{"not quota", "lacks 1 of 1 pod"}},
		"a deleted StatefulSet": {"sts/w-h", []string{yamlWarning("apps/v1", "StatefulSet", "w-h", "FailedCreate", "11:50")}, []string{"has no such pod"}},
		"a pod that is being deleted": {"sts/w-h", []string{apps("StatefulSet", "w-h", ""),
			yamlPod("p", "a", "StatefulSet", "finalizers: [a.b/c], deletionTimestamp: '2026-01-01T11:30:00Z'", "")}, []string{"until the pod p is gone"}},
		"a Job in its back-off": {"job/w-h", []string{job("", "status: {failed: 2}")}, []string{"lacks 1 of 1 pod", "2 pods have failed"}},
		"a failed Job": {"job/w-h", []string{job("", "status: {conditions: [{type: Failed, status: 'True', reason: DeadlineExceeded, message: late}]}")},
			[]string{"not lacks", "DeadlineExceeded"}},
		"a Job of another cluster": {"job/w-h", []string{job("", "spec: {managedBy: kueue.x-k8s.io/multikueue}")}, []string{"not lacks", "managed by kueue"}},
		"the Job of a JobSet": {"jobset/w", []string{job(ownedBy("jobset.x-k8s.io/v1alpha2", "JobSet"), ""),
			yamlWarning("batch/v1", "Job", "w-h", "FailedCreate", "11:50")}, []string{"JobSet shop/w", "Job w-h lacks 1", "exceeded quota"}},
		"the pod of a CronJob": {"cj/w", []string{job(ownedBy("batch/v1", "CronJob"), ""), strings.Replace(yamlPod("p", "", "Job", "", ""), "apps/", "batch/", 1)},
			[]string{"CronJob shop/w", "not lacks", "1 pod, 1 without a node"}},
		"a custom resource": {"raycluster/w", []string{yamlWarning("ray.io/v1", "RayCluster", "w", "FailedToCreateHeadPod", "11:50")},
			[]string{"RayCluster shop/w", "exceeded quota"}},
		"a node that does not exist": {"p", []string{yamlPod("p", "typo", "", "", "")}, []string{"not has node", `spec.nodeName is "typo"`}},
		"an image that is missing":   {"deploy/w", []string{pending}, []string{"container c waits with ErrImagePull"}},
		"a misspelt scheduler": {"p", []string{yamlPod("p", "", "", "", "schedulerName: drover")},
			[]string{"not would help", `a scheduler named "drover"`, "drover-scheduler"}},
		"a scheduler that has bound pods": {"p", []string{yamlPod("p", "", "", "", "schedulerName: own"), yamlPod("q", "a", "", "", "schedulerName: own")},
			[]string{"not would help", "not spec.schedulerName", "The scheduler own may be down"}},
	} {
		t.Run(name, func(t *testing.T) {
			c := clusterOf(t, append(tc.objects, yamlNode("a", ""))...)
			wantLines(t, c.run("why", tc.target, "-n", "shop"), tc.want...)
		})
	}
}
