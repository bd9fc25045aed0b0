package bench

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/comparison"
	"github.com/drover-sh/drover/internal/harness/machines"
	"github.com/drover-sh/drover/internal/harness/polling"
	"github.com/drover-sh/drover/internal/harness/process"
)

const (
	karpenterProgram = "bin/machines/karpenter"

	// The machine exists after the first time, and its node registers after the second. Together they are Karpenter's
	// nodeRegistrationDelay.
	peerLaunchLatency   = 4 * time.Second
	peerRegisterLatency = time.Second
)

// peerSide is one of the compared configurations.
type peerSide struct {
	// scheduler of its pods.
	scheduler string
	crds      func(b *testing.B, root string) []string
	start     func(*peerRound)
}

var peerSides = map[string]peerSide{
	"karpenter": {corev1.DefaultSchedulerName, karpenterCRDs, func(r *peerRound) {
		r.startKubeScheduler()
		r.startKarpenterWithNodePool()
	}},
	"karpenter-balanced": {corev1.DefaultSchedulerName, karpenterCRDs, func(r *peerRound) {
		r.startKubeScheduler()
		r.startKarpenterWithNodePool()
		r.patchNodePool(`{"spec":{"disruption":{"consolidationPolicy":"Balanced"}}}`)
	}},
	"drover": {"drover-scheduler", droverCRDs, func(r *peerRound) {
		r.startDrover(simulated)
		r.startScheduler("drover-scheduler", "manifests/chart/config/scheduler.yaml")
	}},
	"drover-kube-scheduler": {corev1.DefaultSchedulerName, droverCRDs, func(r *peerRound) {
		r.startDrover(simulated)
		r.startKubeScheduler()
	}},
	// Drover plans the nodes, and Karpenter launches them.
	"drover-karpenter": {"drover-scheduler", bothCRDs, func(r *peerRound) {
		r.startKarpenter("playground/stories/karpenter.yaml")
		r.startDrover(launchedByKarpenter)
		r.startScheduler("drover-scheduler", "manifests/chart/config/scheduler.yaml")
	}},
	// The side karpenter, after Drover has taken its NodePool over.
	"drover-nodepool": {corev1.DefaultSchedulerName, bothCRDs, func(r *peerRound) {
		r.startKubeScheduler()
		r.startKarpenterWithNodePool()
		r.startDrover(func(p *configv1alpha1.ProviderConfig) {
			launchedByKarpenter(p)
			p.Karpenter.NodePools = &configv1alpha1.KarpenterNodePools{
				Names:    []string{"default"},
				Fallback: &configv1alpha1.KarpenterFallback{Namespace: fleetv1alpha1.SystemNamespace}, // as in the chart
			}
		})
		r.awaitTakeover()
	}},
}

// karpenterModule returns the directories of Karpenter's module and its CustomResourceDefinitions.
func karpenterModule(b *testing.B, root string) (dir string, crds []string) {
	b.Helper()
	dir, crds, err := machines.KarpenterModule(root)
	if err != nil {
		b.Fatal(err)
	}
	return dir, crds
}

func readMarket(b *testing.B, root string) []comparison.InstanceType {
	b.Helper()
	dir, _ := karpenterModule(b, root)
	path := filepath.Join(dir, "kwok/cloudprovider/instance_types.json")
	data, err := os.ReadFile(path)
	if err != nil {
		b.Fatal(err)
	}
	market, err := comparison.ReadInstanceTypes(data, peerZones...)
	if err != nil {
		b.Fatalf("%s: %v", path, err)
	}
	return market
}

func karpenterCRDs(b *testing.B, root string) []string {
	_, crds := karpenterModule(b, root)
	return crds
}

func droverCRDs(_ *testing.B, root string) []string {
	return []string{filepath.Join(root, "manifests/chart/crd")}
}

func bothCRDs(b *testing.B, root string) []string {
	return append(karpenterCRDs(b, root), droverCRDs(b, root)...)
}

// simulated configures the autoscaler to simulate the machines.
func simulated(p *configv1alpha1.ProviderConfig) {
	p.KWOK.LaunchLatency = &metav1.Duration{Duration: peerLaunchLatency}
	p.KWOK.RegisterLatency = &metav1.Duration{Duration: peerRegisterLatency}
}

// launchedByKarpenter configures the autoscaler to launch machines with Karpenter, whose node class has the same latency.
func launchedByKarpenter(p *configv1alpha1.ProviderConfig) {
	p.Karpenter = &configv1alpha1.KarpenterProvider{Cluster: p.KWOK.Clusters[0].ID, Kubeconfig: p.KWOK.Clusters[0].Kubeconfig,
		OfferingsFile: p.KWOK.OfferingsFile, NodeClass: configv1alpha1.NodeClassReference{Group: "karpenter.kwok.sh", Kind: "KWOKNodeClass", Name: "default"}}
	p.KWOK = nil
}

// startKarpenter creates the objects of a file, and starts Karpenter with the settings of the round, and without leader election.
func (r *peerRound) startKarpenter(objects string) {
	r.b.Helper()
	r.create(filepath.Join(r.peers.root, objects))
	metrics := r.port()
	health := r.port()
	r.launch(process.Spec{
		Name: "karpenter", Path: filepath.Join(r.peers.root, karpenterProgram),
		Env: append([]string{"KUBECONFIG=" + r.cp.Kubeconfig(), "SYSTEM_NAMESPACE=" + metav1.NamespaceSystem,
			"INSTANCE_TYPES_FILE_PATH=" + r.peers.marketFile}, r.settings.karpenterEnv...),
		Args: []string{
			"--disable-leader-election=true", fmt.Sprint("--metrics-port=", metrics), fmt.Sprint("--health-probe-port=", health),
		},
	}, fmt.Sprintf("http://127.0.0.1:%d/readyz", health))
}

func (r *peerRound) startKarpenterWithNodePool() {
	r.b.Helper()
	r.startKarpenter("bench/karpenter.yaml")
	if r.settings.nodePoolPatch != "" {
		r.patchNodePool(r.settings.nodePoolPatch)
	}
}

// patchNodePool changes the NodePool of bench/karpenter.yaml, and writes the result beside the logs.
func (r *peerRound) patchNodePool(patch string) {
	r.b.Helper()
	patched, err := r.client.Discovery().RESTClient().Patch(types.MergePatchType).AbsPath("/apis/karpenter.sh/v1/nodepools/default").
		Param("fieldValidation", metav1.FieldValidationStrict).Body([]byte(patch)).Do(r.b.Context()).Raw()
	if err != nil {
		r.b.Fatalf("patching the NodePool with %s: %v", patch, err)
	}
	r.write("nodepool.yaml", json.RawMessage(patched))
}

// startDrover starts the autoscaler and the manager with the configuration of manifests/, and for pods of kube-scheduler too.
func (r *peerRound) startDrover(machines func(*configv1alpha1.ProviderConfig)) {
	r.b.Helper()
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: fleetv1alpha1.SystemNamespace}}
	if _, err := r.client.CoreV1().Namespaces().Create(context.Background(), ns, metav1.CreateOptions{}); err != nil {
		r.b.Fatal(err)
	}
	r.watchPlans()
	address := fmt.Sprint("127.0.0.1:", r.port())

	var autoscaler configv1alpha1.AutoscalerConfiguration
	r.installed("manifests/chart/config/autoscaler.yaml", &autoscaler)
	autoscaler.ListenAddress = address
	autoscaler.TLS = configv1alpha1.ServerTLS{Insecure: true}
	autoscaler.HealthProbeBindAddress = fmt.Sprint("127.0.0.1:", r.port())
	autoscaler.MetricsBindAddress = "0"
	autoscaler.Standby.Enabled = false
	autoscaler.State = "file://" + filepath.Join(r.dir, "state") + "?create_dir=true"
	provider := r.chartsKWOK()
	autoscaler.Provider = configv1alpha1.ProviderConfig{KWOK: provider}
	provider.OfferingsFile = r.write("offerings.yaml", &configv1alpha1.OfferingList{
		TypeMeta:  metav1.TypeMeta{APIVersion: configv1alpha1.GroupVersion.String(), Kind: "OfferingList"},
		Offerings: comparison.Offerings(r.peers.market),
	})
	provider.Clusters[0].Kubeconfig = r.cp.Kubeconfig()
	machines(&autoscaler.Provider)
	if r.settings.droverPolicy != nil {
		autoscaler.Policy = *r.settings.droverPolicy
	}

	var manager configv1alpha1.ManagerConfiguration
	r.installed("manifests/chart/config/manager.yaml", &manager)
	manager.ClusterID = provider.Clusters[0].ID
	manager.Autoscaler.Address = address
	manager.Autoscaler.TLS = configv1alpha1.ClientTLS{Insecure: true}
	manager.HealthProbeBindAddress = fmt.Sprint("127.0.0.1:", r.port())
	manager.MetricsBindAddress = "0"
	if r.settings.managerMetrics != "" {
		manager.MetricsBindAddress = r.settings.managerMetrics
		manager.MetricsInsecure = true
	}
	manager.LeaderElection.LeaderElect = ptr.To(false)
	manager.Backstop.SchedulerNames = append(manager.Backstop.SchedulerNames, corev1.DefaultSchedulerName)

	bin := filepath.Join(r.peers.root, "bin")
	r.launch(process.Spec{
		Name: "drover-autoscaler", Path: filepath.Join(bin, "drover-autoscaler"),
		Args: []string{"--config=" + r.write("autoscaler.yaml", &autoscaler)},
	}, "http://"+autoscaler.HealthProbeBindAddress+"/readyz")
	r.launch(process.Spec{
		Name: "drover-manager", Path: filepath.Join(bin, "drover-manager"),
		Args: []string{"--config=" + r.write("manager.yaml", &manager), "--kubeconfig=" + r.cp.Kubeconfig()},
	}, "http://"+manager.HealthProbeBindAddress+"/readyz")
}

func (r *peerRound) awaitTakeover() {
	r.b.Helper()
	poller := polling.Poller{Interval: time.Second, Timeout: time.Minute}
	poller.Until(r.b, "Drover has taken the NodePool over", func(ctx context.Context) error {
		events, err := r.client.CoreV1().Events(metav1.NamespaceDefault).List(ctx, metav1.ListOptions{FieldSelector: "reason=TakenOver"})
		if err != nil {
			return polling.Abort(err)
		}
		return polling.Expect(len(events.Items) > 0, "no Event")
	})
}

// startKubeScheduler starts drover-scheduler with the default configuration, which makes it a kube-scheduler.
func (r *peerRound) startKubeScheduler() {
	r.b.Helper()
	r.startScheduler("kube-scheduler", "")
}

// startScheduler starts drover-scheduler with a configuration file of the repository, or with the defaults, and without leader election.
func (r *peerRound) startScheduler(name, file string) {
	r.b.Helper()
	r.launchScheduler(name, r.singleSchedulerConfig(file))
}

// singleSchedulerConfig returns the configuration of startScheduler.
func (r *peerRound) singleSchedulerConfig(file string) map[string]any {
	r.b.Helper()
	config := map[string]any{"apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration"}
	if file != "" {
		config = r.schedulerConfig(file)
	}
	config["clientConnection"] = map[string]any{"kubeconfig": r.cp.Kubeconfig(), "qps": schedulerQPS, "burst": schedulerBurst}
	config["leaderElection"] = map[string]any{"leaderElect": false}
	return config
}

// schedulerConfig reads a scheduler's configuration of the repository.
func (r *peerRound) schedulerConfig(file string) (config map[string]any) {
	r.b.Helper()
	data, err := os.ReadFile(filepath.Join(r.peers.root, file))
	if err == nil {
		err = yaml.Unmarshal(data, &config)
	}
	if err != nil {
		r.b.Fatalf("%s: %v", file, err)
	}
	return config
}

func (r *peerRound) launchScheduler(name string, config map[string]any) {
	r.b.Helper()
	spec, url := r.schedulerProcess(name, config)
	r.launch(spec, url+"/readyz")
}

// schedulerProcess describes a process of drover-scheduler with the configuration, and returns the URL that it will serve.
func (r *peerRound) schedulerProcess(name string, config map[string]any) (spec process.Spec, url string) {
	r.b.Helper()
	port := r.port()
	spec = process.Spec{
		Name: name, Path: filepath.Join(r.peers.root, "bin/drover-scheduler"),
		Args: []string{
			"--config=" + r.write(name+".yaml", config), "--bind-address=127.0.0.1", fmt.Sprint("--secure-port=", port),
			"--cert-dir=" + filepath.Join(r.dir, "certificates"),
			"--authentication-kubeconfig=" + r.cp.Kubeconfig(), "--authorization-kubeconfig=" + r.cp.Kubeconfig(),
		},
	}
	return spec, fmt.Sprint("https://127.0.0.1:", port)
}

func (r *peerRound) port() int {
	r.b.Helper()
	port, err := process.FreePort()
	if err != nil {
		r.b.Fatal(err)
	}
	return port
}

// installed reads a configuration file of the repository.
func (r *peerRound) installed(file string, into configv1alpha1.Configuration) {
	r.b.Helper()
	if err := configv1alpha1.Load(filepath.Join(r.peers.root, file), into); err != nil {
		r.b.Fatal(err)
	}
}

// chartsKWOK returns the provider that the chart configures for kwok.enabled.
func (r *peerRound) chartsKWOK() (provider *configv1alpha1.KWOKProvider) {
	r.b.Helper()
	data, err := os.ReadFile(filepath.Join(r.peers.root, "manifests/chart/config/kwok.yaml"))
	if err == nil {
		err = yaml.UnmarshalStrict(data, &provider)
	}
	if err != nil {
		r.b.Fatal(err)
	}
	return provider
}

// write writes a configuration and returns its path.
func (r *peerRound) write(name string, content any) string {
	r.b.Helper()
	path := filepath.Join(r.dir, name)
	data, err := yaml.Marshal(content)
	if err == nil {
		err = os.WriteFile(path, data, 0o600)
	}
	if err != nil {
		r.b.Fatalf("writing %s: %v", path, err)
	}
	return path
}

// create creates the objects of a file.
func (r *peerRound) create(path string) {
	r.b.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		r.b.Fatal(err)
	}
	c, err := client.New(r.cp.Config(), client.Options{})
	if err != nil {
		r.b.Fatal(err)
	}
	for documents := utilyaml.NewYAMLOrJSONDecoder(bytes.NewReader(data), 4096); ; {
		object := &unstructured.Unstructured{}
		err := documents.Decode(object)
		if errors.Is(err, io.EOF) {
			return
		}
		if err == nil {
			err = c.Create(context.Background(), object)
		}
		if err != nil {
			r.b.Fatalf("%s: %v", path, err)
		}
	}
}
