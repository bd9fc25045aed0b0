package provisioning

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
)

// With Topology Aware Scheduling, Kueue admits a workload only when nodes exist. It must not keep its quota for ever.
func TestARequestBehindTheFenceExpiresUnlessItsWorkloadIsAdmitted(t *testing.T) {
	provisioned := condition(autoscalingv1.Provisioned, true, reasonLeftToKarpenter, "")
	provisioned.LastTransitionTime = metav1.Unix(0, 0)
	for name, c := range map[string]struct {
		o       Observation
		expires bool
	}{
		"it is not admitted":          {o: Observation{Now: time.Unix(60, 0), awaitsAdmission: true}, expires: true},
		"it has time left":            {o: Observation{Now: time.Unix(59, 0), awaitsAdmission: true}},
		"it is admitted":              {o: Observation{Now: time.Unix(60, 0)}},
		"it backs off instead":        {o: Observation{Now: time.Unix(60, 0), awaitsAdmission: true, lastAttempt: true}},
		"other pods of its job run":   {o: Observation{Now: time.Unix(60, 0), awaitsAdmission: true, keepsQuota: "pods run"}},
		"another variant may be used": {o: Observation{Now: time.Unix(60, 0), awaitsAdmission: true, variant: true}},
	} {
		c.o.Terms.BookingTTL = time.Minute
		c.o.Conditions = []metav1.Condition{provisioned}
		if d := Decide(c.o); ended(d.Conditions) != c.expires {
			t.Errorf("%s: the conditions are %v; want an expiry: %t", name, d.Conditions, c.expires)
		}
	}
}
