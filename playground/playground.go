package playground

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/kueuemanager"
	"github.com/drover-sh/drover/internal/harness/process"
)

const (
	// stepTimeout limits the start of the programs, and each step of a story.
	stepTimeout = 3 * time.Minute
	stopGrace   = 10 * time.Second
)

// Options of Start.
type Options struct {
	// Dir is the directory of all files. It stays after Stop, for its logs.
	Dir string
	// Kueue also starts the Kueue manager.
	Kueue bool
	// FairSharing turns on Kueue's Fair Sharing. It has no effect without Kueue.
	FairSharing bool
	// Provider is one of Providers. Default: kwok.
	Provider string
	// OwnPodsOnly makes Drover ignore the pods of other schedulers, for which another autoscaler launches nodes.
	OwnPodsOnly bool
	// KubeScheduler starts a plain kube-scheduler for the pods of default-scheduler, and leaves the chart's defaults as they are: Drover
	// launches nodes only for the pods of drover-scheduler. Without it, drover-scheduler binds both kinds of pods, and Drover launches nodes
	// for the pods of all schedulers, unless OwnPodsOnly is set.
	KubeScheduler bool
	// Console shows the progress.
	Console *Console

	// interactive is true if a user creates the pods, and no story. Kueue then sees all pods, as in a real cluster.
	interactive bool
	// nodePools makes the provider karpenter take over the NodePools with Drover's label. The offerings file lists the instance types.
	nodePools bool
}

// Playground is a control plane, Drover's programs and, by option, Kueue and kube-scheduler.
type Playground struct {
	Options
	Kubeconfig string

	cluster      string // cluster id
	root         string // of the repository
	metrics      string // URL of the manager's metrics
	client       client.Client
	cp           *controlplane.ControlPlane
	kueue        *kueuemanager.Manager
	kueueOptions *kueuemanager.Options
	group        *process.Group
	service      *service
	autoscaler   *program // nil if this cluster uses the autoscaler of another playground
	provider     provider

	managerKubeconfig       string
	coordinatorKubeconfig   string
	kubeSchedulerKubeconfig string
}

func newPlayground(o Options, cluster, root string) *Playground {
	kueueConfiguration := map[string]any{}
	if o.FairSharing {
		kueueConfiguration["fairSharing"] = map[string]any{"preemptionStrategies": []string{"LessThanOrEqualToFinalShare", "LessThanInitialShare"}}
	}
	return &Playground{
		Options: o, cluster: cluster, root: root, provider: provider{name: o.Provider, root: root, dir: o.Dir, nodePools: o.nodePools},
		// The check needs this gate to move a workload to another flavor.
		kueueOptions: &kueuemanager.Options{Dir: filepath.Join(o.Dir, "kueue"), FeatureGates: map[string]bool{"ConcurrentAdmission": true},
			SeesAllPods: o.interactive, Configuration: kueueConfiguration},
	}
}

// Start returns when all programs are ready. ctx limits only the start. On error it stops everything that it has started.
func Start(ctx context.Context, o Options) (*Playground, error) {
	begin := time.Now()
	root, err := controlplane.RepositoryRoot()
	if err != nil {
		return nil, err
	}
	p := newPlayground(o, clusterID, root)
	if err := p.startCluster(ctx); err != nil {
		return nil, errors.Join(err, p.Stop())
	}
	p.Console.Line("Playground up in %.1fs", time.Since(begin).Seconds())
	return p, nil
}

// startCluster starts the control plane and the programs. On error the caller must call Stop.
func (p *Playground) startCluster(ctx context.Context) (err error) {
	if p.group, err = process.NewGroup(p.Dir); err != nil {
		return err
	}
	crds, err := p.provider.crds()
	if err != nil {
		return err
	}
	if p.cp, err = controlplane.Start(ctx, controlplane.Options{
		Dir: filepath.Join(p.Dir, "control-plane"), CRDPaths: append(crds, filepath.Join(p.root, "manifests/chart/crd")),
		ControllerManager: true, KWOK: true,
		Progress: func(step string) { p.Console.Status("starting %s ...", step) },
	}); err != nil {
		return err
	}
	p.Kubeconfig = p.cp.Kubeconfig()
	if p.Kueue {
		p.Console.Status("starting kueue ...")
		if p.kueue, err = kueuemanager.Start(ctx, p.cp, *p.kueueOptions); err != nil {
			return err
		}
	}
	scheme := kueuemanager.Scheme()
	for _, add := range []func(*runtime.Scheme) error{fleetv1alpha1.AddToScheme, lbv1alpha1.AddToScheme} {
		if err := add(scheme); err != nil {
			return err
		}
	}
	config := p.cp.Config()
	config.QPS = -1
	if p.client, err = client.New(config, client.Options{Scheme: scheme}); err != nil {
		return err
	}
	if err := p.client.Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: fleetv1alpha1.SystemNamespace}}); err != nil {
		return err
	}
	if err := p.provider.start(ctx, p); err != nil {
		return err
	}
	if err := p.createAccounts(ctx); err != nil {
		return err
	}
	programs, err := p.configure()
	if err != nil {
		return err
	}
	if err := p.run(ctx, p.group, programs...); err != nil {
		return err
	}
	if _, err := p.kubectl(ctx, "apply", "-f", "playground/stories/node.yaml"); err != nil {
		return err
	}
	// The API server refuses pods until kube-controller-manager has created their ServiceAccount.
	_, err = p.kubectl(ctx, "wait", "--for=create", "serviceaccount/default", "--timeout="+stepTimeout.String())
	return err
}

// run writes the configurations, starts the programs, and waits until all are ready.
func (p *Playground) run(ctx context.Context, group *process.Group, programs ...*program) error {
	ctx, cancel := context.WithTimeoutCause(ctx, stepTimeout, fmt.Errorf("%s have passed", stepTimeout))
	defer cancel()
	for _, program := range programs {
		spec := program.Spec
		path := filepath.Join(p.Dir, program.Name+".yaml")
		if err := writeYAML(path, program.config); err != nil {
			return err
		}
		spec.Args = append(slices.Clip(spec.Args), "--config="+path)
		started, err := p.start(group, spec)
		if err != nil {
			return err
		}
		program.process = started
	}
	for _, program := range programs {
		p.Console.Status("starting %s ...", program.Name)
		if err := program.process.WaitReady(ctx, program.ready); err != nil {
			return err
		}
	}
	return nil
}

// start starts a program. A relative spec.Path starts at the repository's bin.
func (p *Playground) start(group *process.Group, spec process.Spec) (*process.Process, error) {
	program := spec.Path
	if !filepath.IsAbs(program) {
		spec.Path = filepath.Join(p.root, "bin", program)
	}
	if _, err := os.Stat(spec.Path); err != nil {
		return nil, fmt.Errorf("program %s: not built yet: run `make binaries` (%w)", program, err)
	}
	return group.Start(spec)
}

// kubectl runs kubectl as administrator and returns its output.
func (p *Playground) kubectl(ctx context.Context, args ...string) (string, error) {
	path, err := controlplane.Binary("kubectl")
	if err != nil {
		return "", err
	}
	cmd := exec.CommandContext(ctx, path, append([]string{"--kubeconfig=" + p.Kubeconfig}, args...)...)
	cmd.Dir = p.root
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("kubectl %s: %w\n%s", strings.Join(args, " "), err, stderr.String())
	}
	return string(out), nil
}

// Stop ends all processes.
func (p *Playground) Stop() error {
	var errs []error
	if p.group != nil {
		errs = append(errs, p.group.Stop(stopGrace))
	}
	if p.kueue != nil {
		errs = append(errs, p.kueue.Stop())
	}
	if p.cp != nil {
		errs = append(errs, p.cp.Stop())
	}
	return errors.Join(errs...)
}
