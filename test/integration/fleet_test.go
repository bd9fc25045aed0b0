package integration

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/client-go/discovery"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	sigsyaml "sigs.k8s.io/yaml"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/chart"
	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/localconfig"
	"github.com/drover-sh/drover/internal/harness/process"
)

// fleetOptions changes the configuration of the manifests.
type fleetOptions struct {
	// offerings is the content of the offerings file. Default: defaultOfferings.
	offerings  string
	autoscaler func(*configv1alpha1.AutoscalerConfiguration)
	manager    func(*configv1alpha1.ManagerConfiguration)
	// values are values of the chart, as for Helm's flag --set.
	values string
	// nativeGangs lets the scheduler use the PodGroups of the suite's API server. Otherwise it runs as in most clusters, which lack them.
	nativeGangs bool
	// kubeScheduler also starts a plain kube-scheduler for the pods of default-scheduler, unless the cluster of -kubeconfig has its own.
	kubeScheduler bool
	// without are the programs that are not started.
	without []string
}

// fleet is the scheduler, the manager and the autoscaler, with the permissions and the configuration of the manifests. Only
// addresses, paths and delays are different.
type fleet struct {
	t     *testing.T
	dir   string
	group *process.Group

	chart         []*unstructured.Unstructured
	offeringsFile string
	grpcPort      int
	// scheduler is the program that the chart chooses for the cluster's version.
	scheduler string
	// afterStop undoes changes to the installed chart.
	afterStop func()
	// The keys are names of processes: the name of the program, with a suffix if there are several processes.
	args    map[string][]string
	ready   map[string]string // health URLs
	metrics map[string]string // metrics URLs
	pods    map[string]string // pods of the chart for which processes stand
	running map[string]*process.Process
}

// kubeScheduler is the name of the process of the plain kube-scheduler.
const kubeScheduler = "kube-scheduler"

const defaultOfferings = `
apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings:
- name: cpu-16
  allocatable: {cpu: "16", memory: 64Gi}
  cost: 1
  domains:
  - {name: zone-a, stock: 20}
  - {name: zone-b, stock: 20}
  - {name: zone-c, stock: 20}
- name: gpu-8
  allocatable: {cpu: "96", memory: 1000Gi, nvidia.com/gpu: "8"}
  taints: [{key: nvidia.com/gpu, value: present, effect: NoSchedule}]
  cost: 30
  domains:
  - {name: zone-a/rack-a1, stock: 52}
  - {name: zone-b/rack-b1, stock: 64}
`

// startFleet starts the programs for a test, and deletes all their objects after it.
func startFleet(t *testing.T, o fleetOptions) *fleet {
	t.Helper()
	f := newFleet(t, o)
	for _, name := range []string{"autoscaler", "manager", "scheduler"} {
		if !slices.Contains(o.without, name) {
			f.launch(name)
		}
	}
	if o.kubeScheduler && !env.given {
		kubeconfig, err := env.cp.KubeconfigForUser(user.KubeScheduler)
		if err != nil {
			t.Fatal(err)
		}
		f.configureKubeScheduler(kubeconfig, nil)
		f.launch(kubeScheduler)
	}
	for name := range f.running {
		f.waitReady(name)
	}
	return f
}

// newFleet writes the configuration files and starts nothing.
func newFleet(t *testing.T, o fleetOptions) *fleet {
	t.Helper()
	dir := filepath.Join(env.dir, "fleets", strings.ReplaceAll(t.Name(), "/", "-"))
	t.Cleanup(func() { _ = os.RemoveAll(filepath.Join(dir, "state")) }) // with -count, the next run would have lost these machines
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	group, err := process.NewGroup(dir)
	if err != nil {
		t.Fatal(err)
	}
	// dump reads the logs through this link.
	current := filepath.Join(env.dir, "fleets", "current")
	_ = os.Remove(current)
	if err := os.Symlink(dir, current); err != nil {
		t.Fatal(err)
	}
	f := &fleet{
		t: t, dir: dir, group: group, scheduler: "scheduler", afterStop: func() {},
		args: map[string][]string{}, ready: map[string]string{}, metrics: map[string]string{},
		pods: map[string]string{}, running: map[string]*process.Process{},
	}
	began := time.Now()
	t.Cleanup(func() {
		expectNoRefusals(t, began)
		emptyCluster(t)
	})
	t.Cleanup(func() {
		if err := group.Stop(20 * time.Second); err != nil {
			t.Errorf("stopping the programs: %v", err)
		}
		f.afterStop()
	})
	if o.offerings == "" {
		o.offerings = defaultOfferings
	}
	flags := append(clusterFlags(t), withKWOK)
	if !o.nativeGangs {
		flags = append(flags, "--set=scheduler.featureGates.GenericWorkload=false")
	}
	if f.chart, err = chart.Render(t.Context(), o.values, flags...); err != nil {
		t.Fatal(err)
	}
	f.offeringsFile = f.write("offerings.yaml", o.offerings)
	f.configureAutoscaler(o.autoscaler)
	f.configureManager("manager", o.manager)
	f.configureScheduler()
	return f
}

// clusterFlags tell `helm template` what it would find in the cluster.
func clusterFlags(t *testing.T) []string {
	t.Helper()
	version, err := discovery.NewDiscoveryClientForConfigOrDie(env.cp.Config()).ServerVersion()
	if err != nil {
		t.Fatal(err)
	}
	return []string{"--kube-version=" + version.GitVersion, "--api-versions=" + env.apis.PodGroups + "/PodGroup"}
}

func (f *fleet) write(name, content string) string {
	f.t.Helper()
	path := filepath.Join(f.dir, name)
	if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
		f.t.Fatal(err)
	}
	return path
}

func (f *fleet) writeYAML(name string, content any) string {
	f.t.Helper()
	data, err := sigsyaml.Marshal(content)
	if err != nil {
		f.t.Fatal(err)
	}
	return f.write(name, string(data))
}

// kubeconfig returns a kubeconfig with a token of the program's ServiceAccount.
func (f *fleet) kubeconfig(name string) string {
	f.t.Helper()
	path, err := env.cp.KubeconfigForServiceAccount(f.t.Context(), system, "drover-"+name)
	if err != nil {
		f.t.Fatal(err)
	}
	return path
}

func (f *fleet) port() int {
	f.t.Helper()
	port, err := process.FreePort()
	if err != nil {
		f.t.Fatal(err)
	}
	return port
}

func address(port int) string { return "127.0.0.1:" + strconv.Itoa(port) }

func (f *fleet) configureAutoscaler(change func(*configv1alpha1.AutoscalerConfiguration)) {
	f.t.Helper()
	c := &configv1alpha1.AutoscalerConfiguration{}
	shippedConfig(f.t, f.chart, "autoscaler.yaml", c)
	f.grpcPort = f.port()
	health := f.port()
	metrics := f.port()
	c.ListenAddress = address(f.grpcPort)
	c.HealthProbeBindAddress = address(health)
	c.MetricsBindAddress = address(metrics)
	c.MetricsInsecure = true // it is not in a pod
	certs := certDirOf("autoscaler")
	c.TLS.CertFile = filepath.Join(certs, "tls.crt")
	c.TLS.KeyFile = filepath.Join(certs, "tls.key")
	c.TLS.ClientCAFile = filepath.Join(certs, "ca.crt")
	// Without a standby, a killed autoscaler need not wait for its Lease. test/replicas has the standby.
	c.Standby.Enabled = false
	c.State = "file://" + filepath.Join(f.dir, "state")
	if err := os.MkdirAll(filepath.Join(f.dir, "state"), 0o755); err != nil {
		f.t.Fatal(err)
	}
	kwok := c.Provider.KWOK
	kwok.OfferingsFile = f.offeringsFile
	kwok.Clusters[0].Kubeconfig = f.kubeconfig("autoscaler")
	kwok.LaunchLatency = &metav1.Duration{Duration: 300 * time.Millisecond}
	kwok.RegisterLatency = &metav1.Duration{Duration: 300 * time.Millisecond}
	kwok.Seed = 1
	c.Policy.ConsolidationDelay = &metav1.Duration{Duration: 3 * time.Second}
	c.Policy.CollapseHold = &metav1.Duration{Duration: 5 * time.Second}
	c.Policy.MaxReclaimsPerMinute = 1000
	c.Policy.FailedRetention = &metav1.Duration{Duration: 5 * time.Second}
	c.Policy.SettleTime = &metav1.Duration{Duration: 10 * time.Second}
	if change != nil {
		change(c)
	}
	f.args["autoscaler"] = []string{"--config=" + f.writeYAML("autoscaler.yaml", c)}
	f.ready["autoscaler"] = "http://" + address(health) + "/readyz"
	f.metrics["autoscaler"] = "http://" + address(metrics) + "/metrics"
}

func (f *fleet) configureManager(name string, change func(*configv1alpha1.ManagerConfiguration)) {
	f.t.Helper()
	c := &configv1alpha1.ManagerConfiguration{}
	shippedConfig(f.t, f.chart, "manager.yaml", c)
	health := f.port()
	metrics := f.port()
	c.HealthProbeBindAddress = address(health)
	c.MetricsBindAddress = address(metrics)
	certs := certDirOf("manager-" + ownCluster)
	c.Autoscaler.Address = address(f.grpcPort)
	c.Autoscaler.TLS.CAFile = filepath.Join(certs, "ca.crt")
	c.Autoscaler.TLS.CertFile = filepath.Join(certs, "tls.crt")
	c.Autoscaler.TLS.KeyFile = filepath.Join(certs, "tls.key")
	c.Autoscaler.BackoffMax = &metav1.Duration{Duration: time.Second}
	c.RollUp.Period = &metav1.Duration{Duration: 2 * time.Second}
	c.Backstop.Delay = &metav1.Duration{Duration: time.Second}
	// Long enough for a slow machine: nothing restarts a manager that loses its Lease.
	c.LeaderElection = configv1alpha1.LeaderElectionConfig{
		LeaderElect:   ptr.To(true),
		LeaseDuration: &metav1.Duration{Duration: 15 * time.Second},
		RenewDeadline: &metav1.Duration{Duration: 10 * time.Second},
		RetryPeriod:   &metav1.Duration{Duration: 500 * time.Millisecond},
	}
	if change != nil {
		change(c)
	}
	f.args[name] = []string{"--config=" + f.writeYAML(name+".yaml", c), "--kubeconfig=" + f.kubeconfig("manager")}
	f.ready[name] = "http://" + address(health) + "/readyz"
	f.metrics[name] = "https://" + address(metrics) + "/metrics"
}

func (f *fleet) configureScheduler() {
	f.t.Helper()
	var c map[string]any
	for _, m := range kindOf[corev1.ConfigMap](f.t, f.chart, "ConfigMap") {
		if data, ok := m.Data["scheduler.yaml"]; ok {
			if err := sigsyaml.UnmarshalStrict([]byte(data), &c); err != nil {
				f.t.Fatal(err)
			}
		}
	}
	kubeconfig := f.kubeconfig("scheduler")
	c["clientConnection"].(map[string]any)["kubeconfig"] = kubeconfig
	election := c["leaderElection"].(map[string]any)
	election["leaseDuration"] = "15s"
	election["renewDeadline"] = "10s"
	election["retryPeriod"] = "500ms"
	port := f.port()
	f.args["scheduler"] = []string{
		"--config=" + f.writeYAML("scheduler.yaml", c),
		"--authentication-kubeconfig=" + kubeconfig,
		"--authorization-kubeconfig=" + kubeconfig,
		"--bind-address=127.0.0.1",
		fmt.Sprintf("--secure-port=%d", port),
	}
	for _, d := range kindOf[appsv1.Deployment](f.t, f.chart, "Deployment") {
		if d.Name == "drover-scheduler" {
			container := d.Spec.Template.Spec.Containers[0]
			f.args["scheduler"] = append(f.args["scheduler"], container.Args[1:]...) // the first is --config
			if len(container.Command) > 0 {
				f.scheduler = strings.TrimPrefix(container.Command[0], "/drover-")
			}
		}
	}
	if slices.ContainsFunc(f.args["scheduler"], func(arg string) bool { return strings.HasPrefix(arg, "--binding-webhook") }) {
		f.configureBindingWebhook()
	}
	f.ready["scheduler"] = "https://" + address(port) + "/readyz"
	f.metrics["scheduler"] = "https://" + address(port) + "/metrics"
}

// configureBindingWebhook leads the scheduler's Service to this machine until the test ends. The API server of -kubeconfig is on another one,
// so there the scheduler gets no certificate.
func (f *fleet) configureBindingWebhook() {
	f.t.Helper()
	f.args["scheduler"] = append(f.args["scheduler"], "--binding-webhook-bind-address=127.0.0.1:0")
	if pods := schedulerPods(f.t); len(pods) > 0 {
		f.pods["scheduler"] = pods[0].Name
	}
	if env.given {
		return
	}
	f.args["scheduler"] = append(f.args["scheduler"], "--binding-webhook-cert-dir="+certDirOf("scheduler"))
	service := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: system, Name: "drover-scheduler"}}
	webhook := &admissionregistrationv1.ValidatingWebhookConfiguration{ObjectMeta: metav1.ObjectMeta{Name: "drover-scheduler"}}
	patch := func(o client.Object, change string) {
		ctx, cancel := cleanupContext()
		defer cancel()
		if err := env.client.Patch(ctx, o, client.RawPatch(types.MergePatchType, []byte(change))); client.IgnoreNotFound(err) != nil {
			f.t.Error(err)
		}
	}
	patch(service, `{"spec": {"type": "ExternalName", "externalName": "127.0.0.1"}}`)
	f.afterStop = func() {
		patch(webhook, `{"webhooks": null}`)
		patch(service, `{"spec": {"type": "ClusterIP", "externalName": null}}`)
	}
}

// schedulerPods returns the pods of the installed scheduler, which never start.
func schedulerPods(t *testing.T) []corev1.Pod {
	t.Helper()
	var pods corev1.PodList
	if failure := list(t.Context(), &pods, client.InNamespace(system), client.MatchingLabels{"app.kubernetes.io/name": "drover-scheduler"}); failure != "" {
		t.Fatal(failure)
	}
	return pods.Items
}

// configureKubeScheduler configures the process kubeScheduler with kube-scheduler's defaults, and with these fields.
func (f *fleet) configureKubeScheduler(kubeconfig string, fields map[string]any) {
	f.t.Helper()
	local, err := localconfig.KubeScheduler(kubeconfig)
	if err != nil {
		f.t.Fatal(err)
	}
	for field, value := range fields {
		if err := local.Set(field, value); err != nil {
			f.t.Fatal(err)
		}
	}
	f.args[kubeScheduler] = append(local.Flags, "--config="+f.writeYAML(kubeScheduler+".yaml", local.Config))
	f.ready[kubeScheduler] = local.Ready
	f.metrics[kubeScheduler] = local.Metrics
}

// start runs a program and waits until it is ready.
func (f *fleet) start(name string) {
	f.t.Helper()
	f.launch(name)
	f.waitReady(name)
}

// launch starts a program and does not wait.
func (f *fleet) launch(name string) {
	f.t.Helper()
	pod := cmp.Or(f.pods[name], name) // the name of a member is that of its pod
	p, err := f.group.Start(process.Spec{Name: name, Path: f.path(name), Args: f.args[name], Env: []string{"POD_NAME=" + pod}})
	if err != nil {
		f.t.Fatal(err)
	}
	f.running[name] = p
}

// path returns the path of the program of a process.
func (f *fleet) path(name string) string {
	f.t.Helper()
	if name == kubeScheduler {
		path, err := controlplane.Binary(kubeScheduler)
		if err != nil {
			f.t.Fatal(err)
		}
		return path
	}
	built, _, _ := strings.Cut(name, "-")
	if built == "scheduler" {
		built = f.scheduler
	}
	return program(f.t, built)
}

func (f *fleet) waitReady(name string) {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(f.t.Context(), waitTimeout)
	defer cancel()
	if err := f.running[name].WaitReady(ctx, f.ready[name]); err != nil {
		f.t.Fatalf("%v\n%s", err, dump())
	}
}

// kill restarts a program after kill -9.
func (f *fleet) kill(name string) {
	f.t.Helper()
	f.killForNow(name)
	f.start(name)
}

// killForNow is kill -9. It deletes the Lease, so that the next process does not wait for it to expire.
func (f *fleet) killForNow(name string) {
	f.t.Helper()
	if err := f.running[name].Kill(); err != nil {
		f.t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(f.t.Context(), waitTimeout)
	defer cancel()
	if err := removeLease(ctx, "drover-"+name); err != nil {
		f.t.Fatal(err)
	}
}

// removeLease deletes the Lease of a leader.
func removeLease(ctx context.Context, name string) error {
	lease := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: system, Name: name}}
	return client.IgnoreNotFound(env.client.Delete(ctx, lease))
}

// emptyCluster deletes the nodes, Leases and requests of a fleet.
func emptyCluster(t *testing.T) {
	t.Helper()
	ctx, cancel := cleanupContext()
	defer cancel()
	for _, program := range []string{"manager", "scheduler"} {
		if err := removeLease(ctx, "drover-"+program); err != nil {
			t.Errorf("removing the Lease of the %s: %v", program, err)
		}
	}
	if err := deleteAll(ctx, env.client, &corev1.Node{}, &fleetv1alpha1.UpcomingNode{}, &fleetv1alpha1.AvailableCapacity{},
		&fleetv1alpha1.CapacityRequest{}); err != nil {
		t.Errorf("emptying the cluster: %v", err)
	}
}

// deleteAll deletes all objects of these kinds: namespaced ones in the system's namespace, and nodes without the label static.
func deleteAll(ctx context.Context, c client.Client, kinds ...client.Object) error {
	var errs []error
	for _, o := range kinds {
		all := &client.DeleteAllOfOptions{}
		if _, isNode := o.(*corev1.Node); isNode {
			all.ListOptions.Raw = &metav1.ListOptions{LabelSelector: "!static"}
		}
		namespaced, err := c.IsObjectNamespaced(o)
		if namespaced {
			all.Namespace = system
		}
		errs = append(errs, err, c.DeleteAllOf(ctx, o, all))
	}
	return errors.Join(errs...)
}
