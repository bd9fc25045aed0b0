// Command plans runs Karpenter's scheduler for pods in an empty cluster. It reads instance types and pods from standard input, as BenchmarkPlans in
// bench/comparison writes them, and prints the number of nodes and their price.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"slices"
	"syscall"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/record"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/log"
	v1 "sigs.k8s.io/karpenter/pkg/apis/v1"
	"sigs.k8s.io/karpenter/pkg/cloudprovider"
	"sigs.k8s.io/karpenter/pkg/controllers/provisioning/scheduling"
	"sigs.k8s.io/karpenter/pkg/controllers/state"
	"sigs.k8s.io/karpenter/pkg/events"
	"sigs.k8s.io/karpenter/pkg/operator/logging"
	"sigs.k8s.io/karpenter/pkg/operator/options"
	requirements "sigs.k8s.io/karpenter/pkg/scheduling"
)

// gpu is the name of a resource, and of the taint of nodes with it.
const gpu = "nvidia.com/gpu"

type input struct {
	Types []struct {
		Name             string
		Allocatable      corev1.ResourceList
		Price, SpotPrice float64
		Zones            []string
		SpotPrices       map[string]float64
		Labels           map[string]string
	}
	Pods []struct {
		Name     string
		Count    int
		Requests corev1.ResourceList
		OnDemand bool
		Affinity *corev1.Affinity
		Spread   []corev1.TopologySpreadConstraint
	}
	Daemons []corev1.ResourceList
}

type output struct {
	Nodes int
	Price float64
	// Seconds is the time on the clock, and CPUSeconds that of all threads.
	Seconds, CPUSeconds float64
}

func main() {
	log.SetLogger(logging.NopLogger)
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run() error {
	var in input
	decoder := json.NewDecoder(os.Stdin)
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&in); err != nil {
		return fmt.Errorf("reading the pods and instance types: %w", err)
	}
	out, err := plan(&in)
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(out)
}

func plan(in *input) (out output, err error) {
	ctx := options.ToContext(context.Background(), &options.Options{PreferencePolicy: options.PreferencePolicyRespect,
		MinValuesPolicy: options.MinValuesPolicyStrict})
	pools := []*v1.NodePool{newPool("default"), newPool("gpu", corev1.Taint{Key: gpu, Effect: corev1.TaintEffectNoSchedule})}
	instanceTypes := map[string][]*cloudprovider.InstanceType{}
	for _, t := range in.instanceTypes() {
		pool := "default"
		if _, has := t.Capacity[gpu]; has {
			pool = "gpu"
		}
		instanceTypes[pool] = append(instanceTypes[pool], t)
	}
	var pods, daemons []*corev1.Pod
	for _, p := range in.Pods {
		for i := range p.Count {
			pod := newPod(fmt.Sprint(p.Name, "-", i), p.Requests)
			pod.Labels = map[string]string{"app": p.Name}
			// Karpenter removes preferences from a pod that it cannot place.
			pod.Spec.Affinity = p.Affinity.DeepCopy()
			pod.Spec.TopologySpreadConstraints = slices.Clone(p.Spread)
			if _, asks := p.Requests[gpu]; asks {
				pod.Spec.Tolerations = []corev1.Toleration{{Key: gpu, Operator: corev1.TolerationOpExists}}
			}
			if p.OnDemand {
				pod.Spec.NodeSelector = map[string]string{v1.CapacityTypeLabelKey: v1.CapacityTypeOnDemand}
			}
			pods = append(pods, pod)
		}
	}
	for i, requests := range in.Daemons {
		daemon := newPod(fmt.Sprint("daemon-", i), requests)
		daemon.Spec.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists}}
		daemons = append(daemons, daemon)
	}

	start := time.Now()
	used := cpuSeconds()
	client := fake.NewClientBuilder().Build()
	clock := clock.RealClock{}
	cluster := state.NewCluster(clock, client, nil)
	topology, err := scheduling.NewTopology(ctx, client, cluster, nil, pools, instanceTypes, pods)
	if err != nil {
		return out, fmt.Errorf("preparing Karpenter's topology: %w", err)
	}
	scheduler := scheduling.NewScheduler(ctx, client, pools, cluster, nil, topology, instanceTypes, daemons,
		events.NewRecorder(&record.FakeRecorder{}), clock, nil, nil)
	results, err := scheduler.Solve(ctx, pods)
	if err != nil {
		return out, fmt.Errorf("running Karpenter's scheduler: %w", err)
	}
	out.Seconds = time.Since(start).Seconds()
	out.CPUSeconds = cpuSeconds() - used
	for pod, err := range results.PodErrors {
		return out, fmt.Errorf("Karpenter has no node for %d pods, one of them %s: %w", len(results.PodErrors), pod.Name, err)
	}
	for _, claim := range results.NewNodeClaims {
		price := math.Inf(1)
		for _, t := range claim.InstanceTypeOptions {
			if offerings := t.Offerings.Available().Compatible(claim.Requirements); len(offerings) > 0 {
				price = min(price, offerings.Cheapest().Price)
			}
		}
		out.Nodes++
		out.Price += price
	}
	return out, nil
}

func cpuSeconds() float64 {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // it fails only for invalid arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()).Seconds()
}

func newPool(name string, taints ...corev1.Taint) *v1.NodePool {
	pool := &v1.NodePool{ObjectMeta: metav1.ObjectMeta{Name: name, UID: types.UID(name)}}
	pool.Spec.Template.Spec.NodeClassRef = &v1.NodeClassReference{Group: "example.com", Kind: "NodeClass", Name: "default"}
	pool.Spec.Template.Spec.Taints = taints
	return pool
}

func newPod(name string, requests corev1.ResourceList) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: name, UID: types.UID(name)},
		Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "main", Resources: corev1.ResourceRequirements{Requests: requests}}}},
		Status:     corev1.PodStatus{Phase: corev1.PodPending},
	}
}

// instanceTypes returns the instance types as a cloud provider of Karpenter describes them.
func (in *input) instanceTypes() (all []*cloudprovider.InstanceType) {
	for _, t := range in.Types {
		var offerings cloudprovider.Offerings
		capacityTypes := []string{v1.CapacityTypeOnDemand}
		if t.SpotPrice > 0 {
			capacityTypes = append(capacityTypes, v1.CapacityTypeSpot)
		}
		for _, capacityType := range capacityTypes {
			for _, zone := range t.Zones {
				price := t.Price
				if capacityType == v1.CapacityTypeSpot {
					price = cmp.Or(t.SpotPrices[zone], t.SpotPrice)
				}
				offerings = append(offerings, &cloudprovider.Offering{Available: true, Price: price, Requirements: requirements.NewLabelRequirements(
					map[string]string{v1.CapacityTypeLabelKey: capacityType, corev1.LabelTopologyZone: zone})})
			}
		}
		all = append(all, &cloudprovider.InstanceType{
			Name: t.Name, Offerings: offerings, Capacity: t.Allocatable, Overhead: &cloudprovider.InstanceTypeOverhead{},
			Requirements: requirements.NewRequirements(
				requirements.NewRequirement(corev1.LabelInstanceTypeStable, corev1.NodeSelectorOpIn, t.Name),
				requirements.NewRequirement(corev1.LabelArchStable, corev1.NodeSelectorOpIn, v1.ArchitectureAmd64),
				requirements.NewRequirement(corev1.LabelOSStable, corev1.NodeSelectorOpIn, string(corev1.Linux)),
				requirements.NewRequirement(corev1.LabelTopologyZone, corev1.NodeSelectorOpIn, t.Zones...),
				requirements.NewRequirement(v1.CapacityTypeLabelKey, corev1.NodeSelectorOpIn, capacityTypes...),
			),
		})
		for key, value := range t.Labels {
			v1.WellKnownLabels.Insert(key)
			all[len(all)-1].Requirements.Add(requirements.NewRequirement(key, corev1.NodeSelectorOpIn, value))
		}
	}
	return all
}
