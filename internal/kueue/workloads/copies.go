package workloads

import kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

// IsCopy reports whether MultiKueue has copied the workload to this cluster.
func IsCopy(wl *kueue.Workload) bool { return wl.Labels[kueue.MultiKueueOriginLabel] != "" }
