//go:build kubernetes1.38

package capacityrequest

import fwk "k8s.io/kube-scheduler/framework"

// unscheduledPodsOf returns the members of a group that have no node. The method has a new name from Kubernetes 1.38 on.
var unscheduledPodsOf = fwk.PodGroupInfo.GetAllUnscheduledPods
