package uninstall

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	testingclock "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
	"sigs.k8s.io/yaml"
)

const loweredQueue = `
metadata:
  name: team
  annotations:
    fleet.lucy.sh/written-quota: '{"version":1,"quotas":[{"flavor":"f","resource":"cpu","nominalQuota":{"written":"8","lowered":"2"}}]}'
spec:
  resourceGroups: [{coveredResources: [cpu], flavors: [{name: f, resources: [{name: cpu, nominalQuota: "2"}]}]}]
`

func TestOnlyAQuotaThatStaysLoweredStopsAnUninstall(t *testing.T) {
	const always = math.MaxInt
	broken := errors.New("the webhook does not answer")
	for name, test := range map[string]struct {
		// The first calls that have this type as their argument fail.
		failing any
		calls   int
		err     error

		wantQuota int64
		wantError string
	}{
		"Kueue works":                    {wantQuota: 8},
		"a list fails once":              {failing: &kueue.ClusterQueueList{}, calls: 1, err: broken, wantQuota: 8},
		"a patch fails once":             {failing: &kueue.ClusterQueue{}, calls: 1, err: broken, wantQuota: 8},
		"a patch always fails":           {failing: &kueue.ClusterQueue{}, calls: always, err: broken, wantQuota: 2, wantError: "ClusterQueue team"},
		"ClusterQueues cannot be listed": {failing: &kueue.ClusterQueueList{}, calls: always, err: broken, wantQuota: 2},
		"Cohorts cannot be listed":       {failing: &kueue.CohortList{}, calls: always, err: broken, wantQuota: 8},
		"Cohorts are not served":         {failing: &kueue.CohortList{}, calls: always, err: &apimeta.NoKindMatchError{}, wantQuota: 8},
		"nodes cannot be listed":         {failing: &corev1.NodeList{}, calls: always, err: broken, wantQuota: 8, wantError: "listing nodes"},
	} {
		t.Run(name, func(t *testing.T) {
			scheme := runtime.NewScheme()
			queue := &kueue.ClusterQueue{}
			if err := errors.Join(clientgoscheme.AddToScheme(scheme), kueue.AddToScheme(scheme), yaml.Unmarshal([]byte(loweredQueue), queue)); err != nil {
				t.Fatal(err)
			}
			fails := func(argument any) bool {
				if fmt.Sprintf("%T", argument) != fmt.Sprintf("%T", test.failing) {
					return false
				}
				test.calls--
				return test.calls >= 0
			}
			c := fake.NewClientBuilder().WithScheme(scheme).WithObjects(queue).WithInterceptorFuncs(interceptor.Funcs{
				List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, options ...client.ListOption) error {
					if fails(list) {
						return test.err
					}
					return c.List(ctx, list, options...)
				},
				Patch: func(ctx context.Context, c client.WithWatch, o client.Object, patch client.Patch, options ...client.PatchOption) error {
					if fails(o) {
						return test.err
					}
					return c.Patch(ctx, o, patch, options...)
				},
				SubResourcePatch: func(context.Context, client.Client, string, client.Object, client.Patch, ...client.SubResourcePatchOption) error {
					return nil // the scale of the manager
				},
			}).Build()

			err := (&Remover{Client: c, Clock: testingclock.NewFakeClock(time.Now())}).Run(t.Context())
			if (err != nil) != (test.wantError != "") || !strings.Contains(fmt.Sprint(err), test.wantError) {
				t.Errorf("got error %v, want %q", err, test.wantError)
			}
			if err := c.Get(t.Context(), client.ObjectKeyFromObject(queue), queue); err != nil {
				t.Fatal(err)
			}
			if got := queue.Spec.ResourceGroups[0].Flavors[0].Resources[0].NominalQuota.Value(); got != test.wantQuota {
				t.Errorf("the quota is %d, want %d", got, test.wantQuota)
			}
		})
	}
}
