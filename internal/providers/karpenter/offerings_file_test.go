package karpenter

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/clock"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
)

// Most clusters' Nodes never report pod ENIs, so each launch would wait for them.
func TestPodENIsOfAFileAreOnlyExpectedOnRequest(t *testing.T) {
	path := filepath.Join(t.TempDir(), "offerings.yaml")
	if err := os.WriteFile(path, []byte(`
apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings:
- {name: gpu, allocatable: {nvidia.com/gpu: "1", vpc.amazonaws.com/pod-eni: "9"}, domains: [{name: a, stock: 10}]}
`), 0o600); err != nil {
		t.Fatal(err)
	}
	file, err := provider.ReadCatalogue(path, clock.RealClock{}, logr.Discard())
	if err != nil {
		t.Fatal(err)
	}
	k := &standalone{claims: &claims{config: &configv1alpha1.KarpenterProvider{}, file: file}}
	if err := k.refresh(); err != nil {
		t.Fatal(err)
	}
	want := []corev1.ResourceName{"vpc.amazonaws.com/pod-eni"}
	if got, err := k.Offerings(t.Context()); err != nil || !slices.Equal(got[0].OnRequest, want) || !slices.Equal(got[0].AlsoUnrequested, want) {
		t.Errorf("got %+v and the error %v, want %v on request", got, err, want)
	}
}
