package messages

const (
	// AnnotationQueuedAgain is on a Workload that a release up to e632f1fe has deactivated for a back-off. It has the end, in RFC 3339.
	AnnotationQueuedAgain = "fleet.lucy.sh/queued-again-at"
	// AnnotationWrittenQuota is on a ClusterQueue or a Cohort while a number of its quota is lowered. It records the administrator's numbers.
	AnnotationWrittenQuota = "fleet.lucy.sh/written-quota"
	// AnnotationReplaces is Kueue's annotation with the "<namespace>/<name>" of the Workload that this one replaces.
	AnnotationReplaces = "kueue.x-k8s.io/workload-slice-replacement-for"
)
