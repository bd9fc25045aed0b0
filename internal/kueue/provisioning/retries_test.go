package provisioning

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
)

func TestOnlyARequestWithARetryLeftOrALoweredLimitTimesOut(t *testing.T) {
	scheme := runtime.NewScheme()
	if err := kueue.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		request string
		limit   *int32
		fails   bool
		// retries are those in the message; empty if it names no limit.
		retries string
	}{
		"the first attempt":          {request: "w-class-1", fails: true},
		"the last but one":           {request: "w-class-3", fails: true, retries: "2 of 3"},
		"the last attempt":           {request: "w-class-4", retries: "3 of 3"},
		"a higher limit":             {request: "w-class-4", limit: new(int32(9)), fails: true, retries: "3 of 9"},
		"the last of a higher limit": {request: "w-class-10", limit: new(int32(9)), retries: "9 of 9"},
		"a lower limit":              {request: "w-class-2", limit: new(int32(1)), fails: true, retries: "1 of 1"},
		"no retries":                 {request: "w-class-1", limit: new(int32(0)), fails: true, retries: "0 of 0"},
		"a check that was deleted":   {request: "w-deleted-4", fails: true},
	} {
		t.Run(name, func(t *testing.T) {
			check := &kueue.AdmissionCheck{ObjectMeta: metav1.ObjectMeta{Name: "class"}}
			check.Spec.ControllerName = kueue.ProvisioningRequestControllerName
			check.Spec.Parameters = &kueue.AdmissionCheckParametersReference{Name: "config"}
			config := &kueue.ProvisioningRequestConfig{ObjectMeta: metav1.ObjectMeta{Name: "config"}}
			config.Spec.RetryStrategy = &kueue.ProvisioningRequestRetryStrategy{BackoffLimitCount: c.limit}
			r := &Class{Client: fake.NewClientBuilder().WithScheme(scheme).WithObjects(check, config).Build()}
			e := &entry{workload: &kueue.Workload{ObjectMeta: metav1.ObjectMeta{Name: "w"}}}
			e.pr = &autoscalingv1.ProvisioningRequest{ObjectMeta: metav1.ObjectMeta{Name: c.request}}
			e.workload.Status.AdmissionChecks = []kueue.AdmissionCheckState{{Name: "deleted"}, {Name: "class"}}
			r.readRetries(t.Context(), []*entry{e})

			d := Decide(Observation{
				Now: time.Unix(3600, 0), Created: time.Unix(0, 0), Terms: Terms{ProvisionTimeout: time.Minute}, Total: 1,
				lastAttempt: e.retries.EndsInBackoff(), retries: retriesText(e.retries),
			})
			message := d.Conditions[len(d.Conditions)-1].Message
			namesLimit := strings.HasSuffix(message, c.retries+" retries (retryStrategy.backoffLimitCount)")
			if ended(d.Conditions) != c.fails || namesLimit != (c.retries != "") {
				t.Errorf("the conditions are %v; want a failure: %t, and the retries %q", d.Conditions, c.fails, c.retries)
			}
		})
	}
}

func TestARetryStrategyThatCannotBeReadCountsAsTheDefault(t *testing.T) {
	r := &Class{Client: fake.NewClientBuilder().WithScheme(runtime.NewScheme()).Build()} // it knows no kind
	if got := r.retriesOf(t.Context(), "class"); got.Limit != 3 || !got.BacksOff || got.BackoffBase != time.Minute {
		t.Errorf("the retries are %+v", got)
	}
}
