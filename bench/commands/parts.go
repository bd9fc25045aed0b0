package main

import (
	"encoding/json"
	"fmt"
	"os"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/bench/commands/internal/load"
	"github.com/drover-sh/drover/bench/internal/apiserver"
)

// part is a command with its input.
type part struct {
	name  string
	input *source
	args  []string
}

var parts = []part{
	{name: "plan", input: withNodeGroups, args: []string{"plan"}},
	{name: "plan-nodepools", input: withKarpenter, args: []string{"plan"}},
	{name: "why-pending", input: withDrover, args: []string{"why", "deployment/" + load.Pending, "-n", load.PendingNamespace}},
	{name: "why-running", input: withDrover, args: []string{"why", "deployment/" + load.Running, "-n", load.RunningNamespace}},
	{name: "why-node", input: withDrover, args: []string{"why", "node/" + load.Node}},
	{name: "status", input: withDrover, args: []string{"status"}},
	{name: "queue", input: withKueue, args: []string{"queue", "-A"}},
	{name: "simulate-manifests", input: manifests, args: []string{"simulate"}},
	{name: "simulate-services", input: moreServices, args: []string{"simulate"}},
	{name: "simulate-days", input: moreDays, args: []string{"simulate"}},
}

func partNames() (names []string) {
	for _, p := range parts {
		names = append(names, p.name)
	}
	return names
}

// source generates the input of a program.
type source struct {
	name, program string
	// open returns an input whose size is in proportion to the scale. The names of its files start with path.
	open func(seed uint64, scale load.Scale, path string) (*input, error)
}

// input is a file or a running API server.
type input struct {
	size string
	// args give it to a command.
	args  []string
	close func()
}

var (
	withNodeGroups = clusterSource("node-groups", load.NodeGroups)
	withKarpenter  = clusterSource("karpenter", load.Karpenter)
	withDrover     = clusterSource("drover", load.Drover)

	withKueue = &source{name: "kueue", program: "kubectl-drover", open: func(seed uint64, scale load.Scale, path string) (*input, error) {
		objects := load.Queue(seed, 5*scale.AllNodes(), time.Now())
		return serve(objects, fmt.Sprintf("%d workloads", len(objects)), path)
	}}
	manifests = &source{name: "manifests", program: "drover-autoscaler", open: func(seed uint64, scale load.Scale, path string) (*input, error) {
		services := scale.AllNodes()
		return writeFile(load.Manifests(seed, services), fmt.Sprintf("%d services", services), path)
	}}
	moreServices = scenarioSource("services", func(s load.Scale) (int, int, int) { return s.Nodes / 10, s.Times, 1 })
	moreDays     = scenarioSource("days", func(s load.Scale) (int, int, int) { return 20, 1, s.Times * max(1, s.Nodes/200) })
)

func clusterSource(name string, owner load.Owner) *source {
	return &source{name: name, program: "kubectl-drover", open: func(seed uint64, scale load.Scale, path string) (*input, error) {
		objects := load.Cluster(seed, scale, owner, time.Now())
		pods := 0
		for _, object := range objects {
			if _, isPod := object.(*corev1.Pod); isPod {
				pods++
			}
		}
		return serve(objects, fmt.Sprintf("%d nodes, %d pods", scale.AllNodes(), pods), path)
	}}
}

func scenarioSource(name string, extent func(load.Scale) (services, times, days int)) *source {
	return &source{name: name, program: "drover-autoscaler", open: func(seed uint64, scale load.Scale, path string) (*input, error) {
		services, times, days := extent(scale)
		scenario, err := load.Scenario(seed, services, times, days)
		if err != nil {
			return nil, err
		}
		return writeFile(scenario, fmt.Sprintf("%d services, %d h", times*services, 24*days), path)
	}}
}

func writeFile(content any, size, path string) (*input, error) {
	data, err := json.Marshal(content)
	if err != nil {
		return nil, err
	}
	file := path + ".json"
	return &input{size: size, args: []string{"-f", file}, close: func() {}}, os.WriteFile(file, data, 0o644)
}

// serve starts an API server with the objects. It has only those custom kinds of which there are objects.
func serve(objects []client.Object, size, path string) (*input, error) {
	custom := runtime.NewScheme()
	builder := runtime.NewSchemeBuilder(fleetv1alpha1.AddToScheme, kueue.AddToScheme)
	if err := builder.AddToScheme(custom); err != nil {
		return nil, err
	}
	customKinds := sets.New[schema.GroupVersionKind]()
	var stored []apiserver.Object
	for _, object := range objects {
		if kinds, _, err := custom.ObjectKinds(object); err == nil {
			customKinds.Insert(kinds[0])
			if object, err = asUnstructured(object, kinds[0]); err != nil {
				return nil, err
			}
		}
		stored = append(stored, object)
	}
	if customKinds.Has(fleetv1alpha1.GroupVersion.WithKind("CapacityRequest")) {
		customKinds.Insert(fleetv1alpha1.GroupVersion.WithKind("UpcomingNode"))
	}
	server := apiserver.Start(customKinds.UnsortedList()...)
	kubeconfig := path + ".kubeconfig"
	err := server.Put(stored...)
	if err == nil {
		err = clientcmd.WriteToFile(server.Kubeconfig(), kubeconfig)
	}
	if err != nil {
		server.Stop()
		return nil, err
	}
	return &input{size: size, args: []string{"--kubeconfig", kubeconfig, "--cache-dir", path + ".cache"}, close: server.Stop}, nil
}

func asUnstructured(object client.Object, kind schema.GroupVersionKind) (client.Object, error) {
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(object)
	if err != nil {
		return nil, fmt.Errorf("converting %s %s: %w", kind.Kind, object.GetName(), err)
	}
	converted := &unstructured.Unstructured{Object: content}
	converted.SetGroupVersionKind(kind)
	return converted, nil
}
