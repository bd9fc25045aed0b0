package kueuemanager

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
	"sigs.k8s.io/yaml"

	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/process"
)

// jobKind is a kind of job from another project. Paths are relative to its module.
type jobKind struct {
	framework, module, crds string
	// program is its controller; empty if only the CRDs are installed.
	program, webhooks, configVersion string
}

var jobKinds = []jobKind{
	{
		framework: "jobset.x-k8s.io/jobset", module: "sigs.k8s.io/jobset", crds: "config/components/crd/bases",
		program: "jobset", webhooks: "config/components/webhook/manifests.yaml", configVersion: "config.jobset.x-k8s.io/v1alpha1",
	},
	{
		framework: "leaderworkerset.x-k8s.io/leaderworkerset", module: "sigs.k8s.io/lws", crds: "config/crd/bases",
		program: "lws", webhooks: "config/webhook/manifests.yaml", configVersion: "config.lws.x-k8s.io/v1alpha1",
	},
	{framework: "ray.io/raycluster", module: "github.com/ray-project/kuberay/ray-operator", crds: "config/crd/bases/ray.io_rayclusters.yaml"},
	{framework: "trainer.kubeflow.org/trainjob", module: "github.com/kubeflow/trainer/v2", crds: "manifests/base/crds"},
}

// Jobs are the running controllers of JobSet and LeaderWorkerSet.
type Jobs struct {
	// Frameworks are the values of Options.Frameworks for all installed kinds.
	Frameworks []string

	client   client.Client
	group    *process.Group
	webhooks []*envtest.WebhookInstallOptions
}

// StartJobs installs the CRDs of JobSet, LeaderWorkerSet, RayCluster and TrainJob, and starts the controllers and webhooks of the first two.
// For the others, Kueue makes Workloads, but no controller makes pods. Call it before Start. dir gets the logs, and ctx limits the start only.
func StartJobs(ctx context.Context, cluster Cluster, dir string) (_ *Jobs, err error) {
	j := &Jobs{}
	root, err := controlplane.RepositoryRoot()
	if err != nil {
		return nil, err
	}
	if j.client, err = client.New(cluster.Config(), client.Options{Scheme: Scheme()}); err != nil {
		return nil, fmt.Errorf("kueuemanager: %w", err)
	}
	if j.group, err = process.NewGroup(dir); err != nil {
		return nil, fmt.Errorf("kueuemanager: %w", err)
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, j.Stop(context.WithoutCancel(ctx)))
		}
	}()
	ctx, cancel := context.WithTimeoutCause(ctx, startTimeout, fmt.Errorf("timeout after %s", startTimeout))
	defer cancel()
	for _, kind := range jobKinds {
		module, err := controlplane.ModuleDir(filepath.Join(root, "hack", "controlplane", "programs"), kind.module)
		if err != nil {
			return nil, err
		}
		crds := envtest.CRDInstallOptions{Paths: []string{filepath.Join(module, kind.crds)}, ErrorIfPathMissing: true, MaxTime: startTimeout}
		if _, err := envtest.InstallCRDs(cluster.Config(), crds); err != nil {
			return nil, fmt.Errorf("installing the CRDs of %s: %w", kind.framework, err)
		}
		if kind.program != "" {
			if err := j.start(ctx, cluster, kind, module, dir); err != nil {
				return nil, fmt.Errorf("starting the controller of %s: %w", kind.framework, err)
			}
		}
		j.Frameworks = append(j.Frameworks, kind.framework)
	}
	return j, nil
}

func (j *Jobs) start(ctx context.Context, cluster Cluster, kind jobKind, module, dir string) error {
	binary, err := controlplane.Binary(kind.program)
	if err != nil {
		return err
	}
	hooks := &envtest.WebhookInstallOptions{Paths: []string{filepath.Join(module, kind.webhooks)}, LocalServingHost: "127.0.0.1"}
	if hooks.LocalServingPort, err = process.FreePort(); err != nil {
		return err
	}
	j.webhooks = append(j.webhooks, hooks)
	if err := hooks.PrepWithoutInstalling(); err != nil {
		return err
	}
	for _, o := range objectsOf(hooks) {
		o.SetName(kind.program + "-" + o.GetName())
	}
	config, err := yaml.Marshal(map[string]any{
		"apiVersion": kind.configVersion, "kind": "Configuration",
		"health":                 map[string]any{"healthProbeBindAddress": "0"},
		"metrics":                map[string]any{"bindAddress": "0"},
		"webhook":                map[string]any{"host": hooks.LocalServingHost, "port": hooks.LocalServingPort, "certDir": hooks.LocalServingCertDir},
		"leaderElection":         map[string]any{"leaderElect": false},
		"internalCertManagement": map[string]any{"enable": false},
	})
	if err != nil {
		return err
	}
	file := filepath.Join(dir, kind.program+".yaml")
	if err := os.WriteFile(file, config, 0o600); err != nil {
		return err
	}
	p, err := j.group.Start(process.Spec{Name: kind.program, Path: binary, Args: []string{"--config=" + file, "--kubeconfig=" + cluster.Kubeconfig()}})
	if err != nil {
		return err
	}
	// The readiness probe of LeaderWorkerSet does not wait for the webhooks. They answer a GET with status 200 and an error in the body.
	if err := p.WaitReady(ctx, *hooks.ValidatingWebhooks[0].Webhooks[0].ClientConfig.URL); err != nil {
		return err
	}
	return hooks.Install(cluster.Config())
}

// Stop removes the webhooks and stops the controllers. The CRDs and their objects stay.
func (j *Jobs) Stop(ctx context.Context) error {
	var errs []error
	for _, hooks := range j.webhooks {
		for _, o := range objectsOf(hooks) {
			errs = append(errs, client.IgnoreNotFound(j.client.Delete(ctx, o)))
		}
		errs = append(errs, hooks.Cleanup())
	}
	return errors.Join(append(errs, j.group.Stop(stopGrace))...)
}

func objectsOf(hooks *envtest.WebhookInstallOptions) (objects []client.Object) {
	for _, o := range hooks.MutatingWebhooks {
		objects = append(objects, o)
	}
	for _, o := range hooks.ValidatingWebhooks {
		objects = append(objects, o)
	}
	return objects
}
