package admission

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// TestWriteFixturesOfTheCheck writes what the check leaves of a workload with two pods in mode Provision: while it waits for nodes, and
// when it is admitted and has one pod. Names of checks are shortened at several lengths.
func TestWriteFixturesOfTheCheck(t *testing.T) {
	for _, length := range []int{5, 50, 70} {
		for _, phase := range []string{"waiting", "admitted"} {
			objects, wl := theCheck(provisionMode, 0), reservedFor("w", 2, time.Minute)
			objects[1].SetName(strings.Repeat("check", length/5))
			wl.Status.AdmissionChecks[0].Name = kueue.AdmissionCheckReference(objects[1].GetName())
			d := newRelease(t, append(objects, wl)...)
			d.pass()
			d.acknowledge()
			var out struct {
				Workload *kueue.Workload
				Requests []fleetv1alpha1.CapacityRequest
				Pods     []*corev1.Pod
			}
			if phase == "admitted" {
				d.create(h100("n1"), h100("n2"))
				d.pass()
				d.admit("w")
				out.Pods = append(out.Pods, d.podOf("w", "p1", ""))
				d.create(out.Pods[0])
			}
			d.pass()
			var requests fleetv1alpha1.CapacityRequestList
			must(t, d.client.List(t.Context(), &requests))
			out.Workload, out.Requests = d.workload("w"), requests.Items
			data, err := json.Marshal(out)
			must(t, err)
			dir := filepath.Join(os.Getenv("FIXTURES"), "kueue")
			must(t, os.MkdirAll(dir, 0o755))
			must(t, os.WriteFile(filepath.Join(dir, fmt.Sprintf("%s-%d.json", phase, length)), data, 0o644))
		}
	}
}
