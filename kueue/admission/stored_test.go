package admission

import (
	"context"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// onEveryRelease runs a test with what the check of each release has written for the workload w, which has two pods. The README of
// test/stored says how the fixtures are made.
func onEveryRelease(t *testing.T, phase string, test func(t *testing.T, d *memoryPass)) {
	const fixtures = "../../test/stored/testdata/"
	files, err := filepath.Glob(fixtures + "*/kueue/" + phase + "-*.json")
	if err != nil || len(files) < 2 {
		t.Fatalf("fixtures %v: %v", files, err)
	}
	for _, file := range files {
		t.Run(strings.TrimPrefix(file, fixtures), func(t *testing.T) {
			var stored struct {
				Workload *kueue.Workload
				Requests []*fleetv1alpha1.CapacityRequest
				Pods     []*corev1.Pod
			}
			data, err := os.ReadFile(file)
			if err == nil {
				err = json.Unmarshal(data, &stored)
			}
			if err != nil {
				t.Fatal(err)
			}
			objects := append(theCheck(provisionMode, 0), stored.Workload)
			objects[1].SetName(string(stored.Workload.Status.AdmissionChecks[0].Name))
			for _, cr := range stored.Requests {
				objects = append(objects, cr)
			}
			for _, pod := range stored.Pods {
				objects = append(objects, pod)
			}
			test(t, newMemoryPass(t, objects...))
		})
	}
}

// wantOwners runs a pass, and checks the kinds of the requests' owners.
func (d *memoryPass) wantOwners(when string, want map[string]int) {
	d.t.Helper()
	d.pass()
	got := map[string]int{}
	for _, cr := range d.requests() {
		got[cr.OwnerReferences[0].Kind]++
	}
	if !maps.Equal(got, want) {
		d.t.Errorf("%s, requests are owned by %v, expected %v", when, got, want)
	}
}

func TestAWaitingWorkloadOfEveryReleaseKeepsItsRequests(t *testing.T) {
	onEveryRelease(t, "waiting", func(t *testing.T, d *memoryPass) {
		before := slices.Sorted(maps.Keys(d.requests()))
		d.wantOwners("while it waits", map[string]int{"Workload": 2})
		if got := slices.Sorted(maps.Keys(d.requests())); !slices.Equal(got, before) {
			t.Errorf("the requests are %v, expected %v", got, before)
		}
		d.expect("w", kueue.CheckStatePending, "acknowledged 2 of 2 requests")
		d.create(h100("n1"), h100("n2"))
		d.pass()
		d.expect("w", kueue.CheckStateReady, "2 nodes are Ready")
		d.admit("w")
		d.create(d.podOf("w", "p1", ""))
		d.wantOwners("when a pod has come", map[string]int{"Workload": 1, "Pod": 1})
		d.clock.SetTime(now.Add(time.Hour))
		d.wantOwners("after the promise's time-out", map[string]int{"Pod": 1})
	})
}

// Requests of release b39c076 have no host ports, so they are replaced.
func TestReplacedRequestsOfEveryReleaseNeverCountTwice(t *testing.T) {
	onEveryRelease(t, "waiting", func(t *testing.T, d *memoryPass) {
		wl := d.workload("w")
		d.update(wl, func() { wl.Spec.PodSets[0].Template.Spec.Containers[0].Ports = []corev1.ContainerPort{{HostPort: 80}} })
		live := d.client.(client.WithWatch)
		list := func() *fleetv1alpha1.CapacityRequestList {
			var l fleetv1alpha1.CapacityRequestList
			if err := live.List(t.Context(), &l); err != nil {
				t.Error(err)
			}
			return &l
		}
		var cached *fleetv1alpha1.CapacityRequestList
		d.client = interceptor.NewClient(live, interceptor.Funcs{
			List: func(ctx context.Context, c client.WithWatch, l client.ObjectList, opts ...client.ListOption) error {
				if requests, is := l.(*fleetv1alpha1.CapacityRequestList); is {
					cached.DeepCopyInto(requests)
					return nil
				}
				return c.List(ctx, l, opts...)
			},
			Create: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.CreateOption) error {
				err := c.Create(ctx, o, opts...)
				if n := len(list().Items); n > 2 {
					t.Errorf("with %s there are %d requests for 2 pods", o.GetName(), n)
				}
				return err
			},
		})
		cached = list()
		changed := cached.Items[0].DeepCopy()
		d.update(changed, func() { changed.Labels["changed"] = "true" })
		d.pass() // the cache is behind a change
		cached = list()
		d.pass()
		d.pass() // it does not show the deletion
		cached = &fleetv1alpha1.CapacityRequestList{}
		d.pass() // it does not show the replacements
		d.client = live
		d.wantOwners("when the cache has caught up", map[string]int{"Workload": 2})
		for name, cr := range d.requests() {
			if len(cr.Spec.AntiAffinity) != 1 {
				t.Errorf("request %s has no host port: %+v", name, cr.Spec)
			}
		}
	})
}

func TestAnAdmittedWorkloadOfEveryReleaseKeepsItsReservation(t *testing.T) {
	onEveryRelease(t, "admitted", func(_ *testing.T, d *memoryPass) {
		d.wantOwners("with one pod", map[string]int{"Workload": 1, "Pod": 1})
		d.create(d.podOf("w", "p2", ""))
		d.wantOwners("with both pods", map[string]int{"Pod": 2})
	})
}

func TestAPodOfAnEarlierAdmissionKeepsTheRequestOfItsRelease(t *testing.T) {
	onEveryRelease(t, "admitted", func(t *testing.T, d *memoryPass) {
		wl := d.workload("w")
		wl.Status.Conditions = wl.Status.Conditions[:1]
		wl.Status.Conditions[0].LastTransitionTime.Time = now
		wl.Status.AdmissionChecks[0] = kueue.AdmissionCheckState{Name: wl.Status.AdmissionChecks[0].Name, State: kueue.CheckStatePending}
		if err := d.client.Status().Update(t.Context(), wl); err != nil {
			t.Fatal(err)
		}
		d.wantOwners("when it waits again", map[string]int{"Workload": 2, "Pod": 1})
	})
}
