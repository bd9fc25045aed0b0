//go:build kubernetes1.38

package capacityrequest

import fwk "k8s.io/kube-scheduler/framework"

var unscheduledPodsOf = fwk.PodGroupInfo.GetAllUnscheduledPods
