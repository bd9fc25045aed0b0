package backstop

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	schedulingv1alpha2 "k8s.io/api/scheduling/v1alpha2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
)

// kubernetes137 makes the API server of Kubernetes 1.36 serve PodGroups in v1beta1 instead of v1alpha2.
type kubernetes137 struct{ http.RoundTripper }

func (s kubernetes137) RoundTrip(r *http.Request) (*http.Response, error) {
	const group = "/apis/scheduling.k8s.io"
	r = r.Clone(r.Context())
	if path, old := strings.CutPrefix(r.URL.Path, group+"/v1alpha2/"); old {
		r.URL.Path = group + "/v0/" + path // which does not exist
	} else if path, current := strings.CutPrefix(r.URL.Path, group+"/v1beta1/"); current {
		r.URL.Path = group + "/v1alpha2/" + path
	}
	return s.RoundTripper.RoundTrip(r)
}

// TestAGangRequestsAllItsNodesInOneRack works without the scheduler plugin, for both versions of the in-tree PodGroup.
func TestAGangRequestsAllItsNodesInOneRack(t *testing.T) {
	if testing.Short() {
		t.Skip("-short: needs an API server")
	}
	admin, err := client.New(apiServer, client.Options{Scheme: scheme(t)})
	if err != nil {
		t.Fatal(err)
	}
	play := func(t *testing.T) {
		c, ns := start(t, nil)
		create(t, admin, &schedulingv1alpha2.PodGroup{
			ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "train"},
			Spec: schedulingv1alpha2.PodGroupSpec{
				SchedulingPolicy: schedulingv1alpha2.PodGroupSchedulingPolicy{Gang: &schedulingv1alpha2.GangSchedulingPolicy{MinCount: 3}},
				SchedulingConstraints: &schedulingv1alpha2.PodGroupSchedulingConstraints{
					Topology: []schedulingv1alpha2.TopologyConstraint{{Key: fleetv1alpha1.LabelRack}},
				},
			},
		})
		for i := range 3 {
			pod := builders.Pod(ns, fmt.Sprint("train-", i)).Requests("cpu", "2").SchedulingGroup("train").Obj()
			rejected(t, c, pod, "pod group is unschedulable") // also for members that fit
		}
		group := fleetv1alpha1.Group{Name: ns + "/train", MinCount: 3, TopologyKey: fleetv1alpha1.LabelRack}
		want := map[string]fleetv1alpha1.Group{"train-0": group, "train-1": group, "train-2": group}
		got := map[string]fleetv1alpha1.Group{}
		defer func() {
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("groups by pod (-want +got):\n%s", diff)
			}
		}()
		eventually(t, "a request for each member, with its group", func(ctx context.Context) (bool, error) {
			all, err := requests(ctx, c, ns)
			clear(got)
			for i := range all {
				got[all[i].OwnerReferences[0].Name] = *all[i].Spec.Group
			}
			return cmp.Equal(want, got), err
		})
	}
	t.Run("v1alpha2", play)
	t.Run("v1beta1", func(t *testing.T) {
		before := apiServer
		t.Cleanup(func() { apiServer = before })
		apiServer = rest.CopyConfig(before)
		apiServer.Wrap(func(next http.RoundTripper) http.RoundTripper { return kubernetes137{next} })
		play(t)
	})
}
