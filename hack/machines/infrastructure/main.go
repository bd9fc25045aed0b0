// Command infrastructure is an infrastructure provider of Cluster API that simulates machines, for tests. For each SimulatedMachine it creates a Node in
// the workload cluster. Bootstrap data and control planes are always ready: see crds.
//
// The file $MACHINES_FILE configures stock, latency and failures, as for ../karpenter.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/tools/clientcmd"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	"sigs.k8s.io/controller-runtime/pkg/log/zap"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

const (
	finalizer    = "simulatedmachine.infrastructure.cluster.x-k8s.io"
	labelCluster = "cluster.x-k8s.io/cluster-name"
)

var (
	simulatedMachine = schema.GroupVersionKind{Group: "infrastructure.cluster.x-k8s.io", Version: "v1", Kind: "SimulatedMachine"}
	machine          = schema.GroupVersionKind{Group: "cluster.x-k8s.io", Version: "v1beta2", Kind: "Machine"}
)

func main() {
	ctrl.SetLogger(zap.New())
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run() error {
	config, err := ctrl.GetConfig()
	if err != nil {
		return err
	}
	config.QPS = -1
	mgr, err := ctrl.NewManager(config, ctrl.Options{
		Metrics: server.Options{BindAddress: "0"}, HealthProbeBindAddress: os.Getenv("HEALTH_ADDRESS"),
		Client: client.Options{Cache: &client.CacheOptions{Unstructured: true}}})
	if err != nil {
		return err
	}
	if err := mgr.AddReadyzCheck("ping", healthz.Ping); err != nil {
		return err
	}
	// A SimulatedMachine has the name of its Machine.
	sameName := handler.EnqueueRequestsFromMapFunc(func(_ context.Context, o client.Object) []reconcile.Request {
		return []reconcile.Request{{NamespacedName: client.ObjectKeyFromObject(o)}}
	})
	err = ctrl.NewControllerManagedBy(mgr).For(object(simulatedMachine)).Watches(object(machine), sameName).
		Complete(&machines{Client: mgr.GetClient(), live: mgr.GetAPIReader(), file: os.Getenv("MACHINES_FILE"), workload: map[client.ObjectKey]client.Client{}})
	if err != nil {
		return err
	}
	return mgr.Start(ctrl.SetupSignalHandler())
}

func object(kind schema.GroupVersionKind) *unstructured.Unstructured {
	out := &unstructured.Unstructured{}
	out.SetGroupVersionKind(kind)
	return out
}

// machines reconciles SimulatedMachines, one at a time.
type machines struct {
	client.Client // reads from a cache
	live          client.Reader
	file          string
	workload      map[client.ObjectKey]client.Client
}

type settings struct {
	Stock   map[string]int  `json:"stock"`
	Latency metav1.Duration `json:"latency"`
	Failure string          `json:"failure"`
}

// spec of a SimulatedMachine.
type spec struct {
	ProviderID   string              `json:"providerID,omitempty"`
	InstanceType string              `json:"instanceType,omitempty"`
	Labels       map[string]string   `json:"labels,omitempty"`
	Allocatable  corev1.ResourceList `json:"allocatable,omitempty"`
	Taints       []corev1.Taint      `json:"taints,omitempty"`
}

// Reconcile implements reconcile.Reconciler.
func (m *machines) Reconcile(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	simulated := object(simulatedMachine)
	if err := m.Get(ctx, request.NamespacedName, simulated); err != nil {
		return reconcile.Result{}, client.IgnoreNotFound(err)
	}
	nodes, err := m.cluster(ctx, client.ObjectKey{Namespace: request.Namespace, Name: simulated.GetLabels()[labelCluster]})
	if err != nil {
		return reconcile.Result{}, err
	}
	if simulated.GetDeletionTimestamp() != nil {
		if err := nodes.Delete(ctx, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: request.Name}}); client.IgnoreNotFound(err) != nil {
			return reconcile.Result{}, err
		}
		if !controllerutil.RemoveFinalizer(simulated, finalizer) {
			return reconcile.Result{}, nil
		}
		return reconcile.Result{}, client.IgnoreNotFound(m.Update(ctx, simulated))
	}
	owner := object(machine)
	if err := m.Get(ctx, request.NamespacedName, owner); err != nil {
		return reconcile.Result{}, client.IgnoreNotFound(err)
	}
	data, _, _ := unstructured.NestedString(owner.Object, "spec", "bootstrap", "dataSecretName")
	registered, _, _ := unstructured.NestedBool(simulated.Object, "status", "registered")
	if data == "" || registered || metav1.GetControllerOf(simulated) == nil {
		return reconcile.Result{}, nil
	}
	return m.launch(ctx, simulated, owner, nodes)
}

// launch provisions the machine. Like a real one, it registers its Node after Cluster API has the provider id.
func (m *machines) launch(ctx context.Context, simulated, owner *unstructured.Unstructured, nodes client.Client) (reconcile.Result, error) {
	var desired spec
	fields, _, _ := unstructured.NestedMap(simulated.Object, "spec")
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &desired); err != nil {
		return reconcile.Result{}, err
	}
	zone, _, _ := unstructured.NestedString(owner.Object, "spec", "failureDomain")
	if desired.ProviderID == "" {
		wait, refused, err := m.provision(ctx, simulated, desired.InstanceType+"/"+zone)
		switch {
		case err != nil || wait > 0:
			return reconcile.Result{RequeueAfter: wait}, err
		case refused != "":
			setReady(simulated, metav1.ConditionFalse, "InstanceProvisionFailed", refused)
			return reconcile.Result{RequeueAfter: time.Second}, m.Update(ctx, simulated)
		}
		return reconcile.Result{}, nil
	}
	if known, _, _ := unstructured.NestedString(owner.Object, "spec", "providerID"); known == "" {
		return reconcile.Result{}, nil
	}
	node := &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: simulated.GetName(), Labels: desired.Labels, Annotations: map[string]string{"kwok.x-k8s.io/node": "fake"}},
		// As with kubeadm, Cluster API removes the last taint after it has set the Machine's labels.
		Spec:   corev1.NodeSpec{ProviderID: providerID(simulated), Taints: append(desired.Taints, corev1.Taint{Key: "node.cluster.x-k8s.io/uninitialized", Effect: corev1.TaintEffectNoSchedule})},
		Status: corev1.NodeStatus{Capacity: desired.Allocatable, Allocatable: desired.Allocatable},
	}
	if node.Labels == nil {
		node.Labels = map[string]string{}
	}
	node.Labels[corev1.LabelHostname] = node.Name
	node.Labels[corev1.LabelInstanceTypeStable] = desired.InstanceType
	if zone != "" {
		node.Labels[corev1.LabelTopologyZone] = zone
	}
	if err := nodes.Create(ctx, node); err != nil && !apierrors.IsAlreadyExists(err) {
		return reconcile.Result{}, err
	}
	_ = unstructured.SetNestedField(simulated.Object, true, "status", "registered")
	return reconcile.Result{}, m.Update(ctx, simulated)
}

func providerID(simulated *unstructured.Unstructured) string {
	return "simulated://" + simulated.GetName()
}

// provision takes a machine from the stock after the latency.
func (m *machines) provision(ctx context.Context, simulated *unstructured.Unstructured, at string) (wait time.Duration, refused string, err error) {
	var s settings
	if m.file != "" {
		data, err := os.ReadFile(m.file)
		if err == nil {
			err = json.Unmarshal(data, &s)
		}
		if err != nil {
			return 0, "", fmt.Errorf("MACHINES_FILE: %w", err)
		}
	}
	if s.Failure != "" {
		return 0, s.Failure, nil
	}
	if wait := s.Latency.Duration - time.Since(simulated.GetCreationTimestamp().Time); wait > 0 {
		return wait, "", nil
	}
	if limit, limited := s.Stock[at]; limited {
		all := &unstructured.UnstructuredList{}
		all.SetGroupVersionKind(simulatedMachine)
		if err := m.live.List(ctx, all); err != nil {
			return 0, "", err
		}
		used := 0
		for i := range all.Items {
			if from, _, _ := unstructured.NestedString(all.Items[i].Object, "status", "stock"); from == at {
				used++
			}
		}
		if used >= limit {
			return 0, fmt.Sprintf("all %d of %s are in use", limit, at), nil
		}
	}
	controllerutil.AddFinalizer(simulated, finalizer)
	_ = unstructured.SetNestedField(simulated.Object, providerID(simulated), "spec", "providerID")
	_ = unstructured.SetNestedField(simulated.Object, at, "status", "stock")
	_ = unstructured.SetNestedField(simulated.Object, true, "status", "initialization", "provisioned")
	setReady(simulated, metav1.ConditionTrue, "Provisioned", "")
	return 0, "", m.Update(ctx, simulated)
}

func setReady(simulated *unstructured.Unstructured, status metav1.ConditionStatus, reason, message string) {
	condition := map[string]any{"type": "Ready", "status": string(status), "reason": reason, "message": message,
		"lastTransitionTime": time.Now().UTC().Format(time.RFC3339)}
	_ = unstructured.SetNestedSlice(simulated.Object, []any{condition}, "status", "conditions")
}

// cluster returns a client for a workload cluster, with the kubeconfig in Cluster API's Secret.
func (m *machines) cluster(ctx context.Context, key client.ObjectKey) (client.Client, error) {
	if c := m.workload[key]; c != nil {
		return c, nil
	}
	var secret corev1.Secret
	if err := m.live.Get(ctx, client.ObjectKey{Namespace: key.Namespace, Name: key.Name + "-kubeconfig"}, &secret); err != nil {
		return nil, err
	}
	config, err := clientcmd.RESTConfigFromKubeConfig(secret.Data["value"])
	if err != nil {
		return nil, err
	}
	config.QPS = -1
	c, err := client.New(config, client.Options{})
	if err == nil {
		m.workload[key] = c
	}
	return c, err
}
