package karpenter

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic/fake"
	"k8s.io/utils/clock"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
)

func TestANodeClaimRequestsNoDevicesThatItsNodeMayNotReport(t *testing.T) {
	both := []corev1.ResourceName{"nvidia.com/gpu", resourceEFA}
	for _, test := range []struct{ fromDrivers, unrequested, want []corev1.ResourceName }{
		{nil, nil, both},
		{both, nil, both[1:]},
		{nil, both[:1], both[1:]},
		{nil, both, nil},
	} {
		client := fake.NewSimpleDynamicClient(runtime.NewScheme())
		k := &standalone{claims: &claims{client: client, config: &configv1alpha1.KarpenterProvider{}}}
		request := provider.Request{Allocatable: capacity.Resources{"cpu": 4000, "nvidia.com/gpu": 1, resourceEFA: 1}, FromDrivers: test.fromDrivers,
			Unrequested: test.unrequested}
		must(t, k.Create(t.Context(), request, metav1.ObjectMeta{Name: "m-1"}))
		claim, err := client.Resource(nodeClaims).Get(t.Context(), "m-1", metav1.GetOptions{})
		must(t, err)
		if got := slices.Sorted(maps.Keys(amounts(claim.Object, "spec", "resources", "requests"))); !slices.Equal(got, test.want) {
			t.Errorf("with %v from drivers and %v unrequested it requests %v, want %v", test.fromDrivers, test.unrequested, got, test.want)
		}
	}
}

func TestTheDevicesOfAFileAreOfferedWithAndWithoutNodePools(t *testing.T) {
	path := filepath.Join(t.TempDir(), "offerings.yaml")
	must(t, os.WriteFile(path, []byte(`
apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings:
- {name: gpu, allocatable: {cpu: "4"}, domains: [{name: a, stock: 10}], devices: [{driver: gpu.nvidia.com, devices: [{name: gpu}]}]}
`), 0o600))
	file, err := provider.ReadCatalogue(path, clock.RealClock{}, logr.Discard())
	must(t, err)
	k := &standalone{claims: &claims{config: &configv1alpha1.KarpenterProvider{}, file: file}}
	must(t, k.refresh())
	alone, err := k.Offerings(t.Context())
	must(t, err)
	pool := stateOf(t, "on-demand", 9, 0)
	pool.offerings = pool.parsed.CompactOfferings(file.Offerings())
	for name, offerings := range map[string][]provider.Offering{"without a NodePool": alone, "with one": pool.offered()} {
		if len(offerings) != 1 || len(offerings[0].Devices) != 1 {
			t.Errorf("%s: got %+v, want an offering with devices", name, offerings)
		}
	}
}

func TestANodeClaimRequestsNoMoreGPUsThanAnAlternativeHas(t *testing.T) {
	k := &claims{}
	small := provider.Offering{Offering: capacity.Offering{Name: "small", Allocatable: capacity.Resources{"nvidia.com/gpu": 1}}}
	k.current.Store(newInventory([]provider.Offering{small}, func(*provider.Offering) string { return "" }))
	request := provider.Request{Allocatable: capacity.Resources{"nvidia.com/gpu": 4}, Alternatives: []string{"small"}}
	if got := k.deviceRequests(&request); got["nvidia.com/gpu"] != "1" {
		t.Errorf("it requests %v, want one GPU", got)
	}
}
