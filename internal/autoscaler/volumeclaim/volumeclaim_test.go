package volumeclaim

import (
	"fmt"
	"os"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/autoscaler/store"
)

const (
	namespace = "fleet"
	notMoved  = "autoscaler.config.previousState=file:///var/lib/drover"
)

func newClaim(objects ...runtime.Object) Claim {
	return Claim{Client: fake.NewClientset(objects...), Namespace: namespace}
}

func boundClaim() *corev1.PersistentVolumeClaim {
	return &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "state-drover-autoscaler-0"},
		Spec: corev1.PersistentVolumeClaimSpec{VolumeName: "disk"}}
}

func emptyState(t *testing.T) string { return "file://" + t.TempDir() }

// usedState returns a state with the record of a cluster.
func usedState(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.MkdirAll(dir+"/v1/machines", 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(dir+"/v1/machines/east.json", []byte(`{"version":5,"cluster":"east"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	return "file://" + dir
}

// expect fails unless the error contains a text. An empty text stands for no error.
func expect(t *testing.T, when string, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
		t.Fatalf("%s: got error %v, want %q", when, err, want)
	}
}

func check(t *testing.T, c Claim, state string) error {
	return c.CheckMoved(t.Context(), &configv1alpha1.AutoscalerConfiguration{State: state}, false)
}

func checkChosen(t *testing.T, c Claim, state string) error {
	return c.CheckMoved(t.Context(), &configv1alpha1.AutoscalerConfiguration{State: state}, true)
}

func TestWhenTheAutoscalerMayStart(t *testing.T) {
	unbound := boundClaim()
	unbound.Spec.VolumeName = ""
	deleted := boundClaim()
	deleted.DeletionTimestamp = &metav1.Time{}
	set := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "drover-autoscaler"}}
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "drover-autoscaler-0"}}

	expect(t, "in a new installation", check(t, newClaim(), emptyState(t)), "")
	expect(t, "with a claim that never had a volume", check(t, newClaim(unbound), emptyState(t)), "")
	expect(t, "with a claim that the user has deleted", check(t, newClaim(deleted), emptyState(t)), "")
	expect(t, "with a claim", check(t, newClaim(boundClaim()), emptyState(t)), notMoved)
	expect(t, "with a claim, and the state of an earlier installation", check(t, newClaim(boundClaim()), usedState(t)), notMoved)
	expect(t, "with a claim beside a chosen state that is in use", checkChosen(t, newClaim(boundClaim()), usedState(t)), "")
	expect(t, "with a claim beside a chosen state that is new", checkChosen(t, newClaim(boundClaim()), emptyState(t)), notMoved)
	expect(t, "beside the StatefulSet", check(t, newClaim(set), emptyState(t)), "kubectl delete statefulset -n fleet drover-autoscaler")
	expect(t, "beside its pod", check(t, newClaim(pod), emptyState(t)), "kubectl delete pod -n fleet drover-autoscaler-0")
	_, err := newClaim(pod, boundClaim()).Move(t.Context(), usedState(t), emptyState(t))
	expect(t, "a move beside the StatefulSet", err, "still exists")
}

func TestAMoveLetsTheAutoscalerStart(t *testing.T) {
	for name, from := range map[string]string{"with a record": usedState(t), "empty": emptyState(t)} {
		t.Run(name, func(t *testing.T) {
			c := newClaim(boundClaim())
			to := emptyState(t)
			for range 2 {
				_, err := c.Move(t.Context(), from, to)
				expect(t, "the move", err, "")
				expect(t, "after the move", check(t, c, to), "")
			}
			if has, err := hasClusters(t.Context(), to); err != nil || has != (name != "empty") {
				t.Errorf("the target has a record: %v (%v)", has, err)
			}
		})
	}
}

func TestAStateThatARollbackHasMovedBackIsMovedAgain(t *testing.T) {
	c := newClaim(boundClaim())
	from := usedState(t)
	to := emptyState(t)
	_, err := c.Move(t.Context(), from, to)
	expect(t, "the first move", err, "")

	released, err := store.Open(t.Context(), from)
	expect(t, "opening the claim", err, "")
	_, err = released.MoveFrom(t.Context(), to)
	expect(t, "the move back", err, "")
	expect(t, "closing the claim", released.Close(), "")

	expect(t, "after the move back", check(t, c, to), notMoved)
	_, err = c.Move(t.Context(), from, to)
	expect(t, "the second move", err, "")
	expect(t, "after the second move", check(t, c, to), "")
}

func TestAMoveOverwritesNoState(t *testing.T) {
	_, err := newClaim(boundClaim()).Move(t.Context(), usedState(t), usedState(t))
	expect(t, "with two states", err, "kubectl delete pvc -n fleet state-drover-autoscaler-0")
}
