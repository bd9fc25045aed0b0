//go:build kubernetes1.37

package capacityrequest

import (
	"context"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
	featuregatetesting "k8s.io/component-base/featuregate/testing"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/features"
	schedulerconfig "k8s.io/kubernetes/pkg/scheduler/apis/config"
	internalcache "k8s.io/kubernetes/pkg/scheduler/backend/cache"
	"k8s.io/kubernetes/pkg/scheduler/framework"
	frameworkruntime "k8s.io/kubernetes/pkg/scheduler/framework/runtime"
	tf "k8s.io/kubernetes/pkg/scheduler/testing/framework"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

func init() {
	laterOptions = append(laterOptions, func(s *internalcache.Snapshot) frameworkruntime.Option {
		return frameworkruntime.WithMutableSnapshotLister(s)
	})
}

// noVictims returns the same as DefaultPreemption if there are no pods to preempt. The scheduler then calls no further plugins.
type noVictims struct{}

func (noVictims) Name() string { return "DefaultPreemption" }

func (noVictims) PodGroupPostFilter(
	context.Context, fwk.PodGroupCycleState, fwk.PodGroupInfo, fwk.PodGroupSchedulingFunc,
) (*fwk.PodGroupPostFilterResult, *fwk.Status) {
	return nil, fwk.NewStatus(fwk.UnschedulableAndUnresolvable)
}

// beforePreemption is the configuration in manifests/chart/config/podgroups.yaml.
func beforePreemption(registry *frameworkruntime.Registry, profile *schedulerconfig.KubeSchedulerProfile) {
	preemption := schedulerconfig.Plugin{Name: noVictims{}.Name()}
	if err := registry.Register(preemption.Name, func(context.Context, runtime.Object, fwk.Handle) (fwk.Plugin, error) {
		return noVictims{}, nil
	}); err != nil {
		panic(err)
	}
	profile.Plugins.MultiPoint.Enabled = append(profile.Plugins.MultiPoint.Enabled, preemption)
	profile.Plugins.PodGroupPostFilter = schedulerconfig.PluginSet{
		Disabled: []schedulerconfig.Plugin{preemption},
		Enabled:  []schedulerconfig.Plugin{{Name: Name}, preemption},
	}
}

// groupOf has the method for its pods under the names of 1.37 and 1.38.
type groupOf struct {
	fwk.PodGroupInfo
	pods []*corev1.Pod
}

func (g groupOf) GetUnscheduledPods() []*corev1.Pod    { return g.pods }
func (g groupOf) GetAllUnscheduledPods() []*corev1.Pod { return g.pods }

func TestPodGroupPostFilter(t *testing.T) {
	featuregatetesting.SetFeatureGateDuringTest(t, utilfeature.DefaultFeatureGate, features.GenericWorkload, true)
	for _, c := range []struct {
		name     string
		minCount int32
		first    bool
		pods     []*corev1.Pod
		want     []string
		warnings []string
	}{
		{
			name: "all members get requests", minCount: 3,
			pods: []*corev1.Pod{inTreeMember("m0"), inTreeMember("m1"), inTreeMember("m2")},
			want: []string{"m0", "m1", "m2"},
		},
		{
			name: "the first attempt writes none, as preemption may help", minCount: 2, first: true,
			pods: []*corev1.Pod{inTreeMember("m0"), inTreeMember("m1")},
			want: []string{},
		},
		{
			name: "if one member cannot be helped, but the minimum can, the others get requests", minCount: 2,
			pods:     []*corev1.Pod{inTreeMember("m0", "missing"), inTreeMember("m1"), inTreeMember("m2")},
			want:     []string{"m1", "m2"},
			warnings: []string{"m0: " + podneeds.ReasonVolumeClaimMissing},
		},
		{
			name: "if one member cannot be helped, nor the minimum, there are no requests", minCount: 3,
			pods:     []*corev1.Pod{inTreeMember("m0", "missing"), inTreeMember("m1"), inTreeMember("m2")},
			want:     []string{},
			warnings: []string{"m0: " + podneeds.ReasonVolumeClaimMissing},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			for _, pod := range c.pods {
				if !c.first {
					pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable}}
				}
			}
			r := newRig(t, rigOptions{
				pods: c.pods, nodes: []*corev1.Node{node("a").Obj()}, groups: groupTable{"train": {MinCount: c.minCount}},
				last: []tf.RegisterPluginFunc{beforePreemption},
			})
			group := groupOf{pods: c.pods}
			result, status := r.framework.RunPodGroupPostFilterPlugins(t.Context(), framework.NewCycleState(), group, nil)
			if result != nil || !status.IsRejected() {
				t.Errorf("got %v, %v; want a rejection without a result", result, status)
			}
			r.waitForWrites(t)
			if diff := cmp.Diff(c.want, r.api.podNames()); diff != "" {
				t.Errorf("pods with a request (-want +got):\n%s", diff)
			}
			if diff := cmp.Diff(c.warnings, r.api.warnings); diff != "" {
				t.Errorf("events (-want +got):\n%s", diff)
			}
		})
	}
}
