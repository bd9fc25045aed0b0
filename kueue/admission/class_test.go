package admission

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/kueue/internal/booking"
	"github.com/drover-sh/drover/kueue/internal/room"
)

// classTimeout is the time that the requests of the tests wait for nodes.
const classTimeout = 30 * time.Minute

// questions returns what the class asks about workloads. Each request has the UID of its workload.
func (d *memoryPass) questions(names ...string) (out []booking.Question) {
	for _, name := range names {
		pr := &autoscalingv1.ProvisioningRequest{ObjectMeta: metav1.ObjectMeta{Namespace: name, Name: name + "-class-1", UID: types.UID(name)}}
		out = append(out, booking.Question{Request: pr, Workload: d.workload(name), Timeout: classTimeout})
	}
	return out
}

func (d *memoryPass) inCluster() *booking.Cluster {
	d.t.Helper()
	in, err := booking.ReadCluster(d.t.Context(), d.client, d.namespace, d.devices, d.claims)
	if err != nil {
		d.t.Fatal(err)
	}
	return in
}

// ask returns the answers for the requests of workloads.
func (d *memoryPass) ask(names ...string) map[types.UID]booking.Answer {
	d.t.Helper()
	advice, err := booking.Advise(d.t.Context(), d.claims, d.inCluster(), d.questions(names...))
	if err != nil {
		d.t.Fatal(err)
	}
	return advice.Answers
}

func ofClass(wl *kueue.Workload) { wl.Status.AdmissionChecks[0].Name = "class" }

func TestTheLaunchOfAVariantOfTheClassLastsAsLongAsItsRequestSays(t *testing.T) {
	r := newFlavorRig(t, hintMode, 4, 4, 0)
	for _, flavor := range threeFlavors {
		r.submitVariant(flavor)
		wl := r.workload(flavor)
		ofClass(wl)
		r.save(wl)
	}
	launches := func(want string) {
		t.Helper()
		var got []string
		for uid, answer := range r.ask(threeFlavors...) {
			if answer.Withheld == "" {
				got = append(got, string(uid))
			}
		}
		if strings.Join(got, ",") != want {
			t.Fatalf("nodes are launched in %v, want %q", got, want)
		}
	}
	book := func(name string) {
		t.Helper()
		owner := metav1.OwnerReference{Kind: "ProvisioningRequest", Name: name, UID: types.UID(name)}
		b := booking.New(r.inCluster(), name, owner, "", "", []room.PodSet{{Count: 4}}, nil)
		if err := b.Write(t.Context(), r.client); err != nil {
			t.Fatal(err)
		}
	}
	launches("a")
	book("a")
	r.wait(classTimeout - time.Second)
	launches("a")
	r.wait(time.Second)
	launches("b")
	r.stock("b", 0, "")
	r.wait(time.Minute)
	launches("b") // its stock may be gone by its own launch
	r.wait(time.Minute)
	launches("")
}
