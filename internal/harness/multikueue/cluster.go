package multikueue

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/kueuemanager"
)

// dispatcherName is the name of Drover's dispatcher in Kueue's configuration.
const dispatcherName = "fleet.lucy.sh/dispatcher"

// Cluster is a control plane with Kueue and Drover's manager.
type Cluster struct {
	// ID is the cluster's id in Drover. For a worker it is also the name of its MultiKueueCluster.
	ID           string
	ControlPlane *controlplane.ControlPlane
	// Client has the rights of an administrator.
	Client client.WithWatch
	// Drover is drover-manager. In the manager cluster it contains the dispatcher.
	Drover *Program
	// Metrics is the URL of its metrics.
	Metrics string

	root, dir, namespace string
	dispatcher           string // in Kueue's configuration
	kueue                *kueuemanager.Manager
}

// start starts the control plane and Kueue. On error the caller must call stop.
func (c *Cluster) start(ctx context.Context, o controlplane.Options) (err error) {
	o.Dir = filepath.Join(c.dir, "control-plane")
	o.CRDPaths = []string{filepath.Join(c.root, "manifests/chart/crd")}
	o.ControllerManager = true
	if c.ControlPlane, err = controlplane.Start(ctx, o); err != nil {
		return err
	}
	if err := c.StartKueue(ctx); err != nil {
		return err
	}
	scheme := kueuemanager.Scheme()
	if err := fleetv1alpha1.AddToScheme(scheme); err != nil {
		return err
	}
	config := c.ControlPlane.Config()
	config.QPS = -1
	if c.Client, err = client.NewWithWatch(config, client.Options{Scheme: scheme}); err != nil {
		return err
	}
	for _, name := range []string{fleetv1alpha1.SystemNamespace, c.namespace} {
		if err := c.Client.Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}}); err != nil {
			return err
		}
	}
	return nil
}

// StartKueue starts Kueue, also after StopKueue.
func (c *Cluster) StartKueue(ctx context.Context) (err error) {
	c.kueue, err = kueuemanager.Start(ctx, c.ControlPlane, kueuemanager.Options{
		Dir: filepath.Join(c.dir, "kueue"), DispatcherName: c.dispatcher,
		FeatureGates: map[string]bool{"ConcurrentAdmission": true}, // a worker needs it to use the flavor that the dispatcher has chosen
		// As in Kueue's release. Without it, each controller has one worker.
		Configuration: object{"controller": object{"groupKindConcurrency": object{"Job.batch": 5, "Workload.kueue.x-k8s.io": 10}}},
	})
	return err
}

// StopKueue stops Kueue. Its webhooks stay, so that the cluster accepts no Workload and no Job.
func (c *Cluster) StopKueue() error { return c.kueue.Stop() }

// join makes the cluster a worker, with the steps of docs/multikueue.md.
func (c *Cluster) join(ctx context.Context, manager *Cluster) error {
	if err := c.kubectl(ctx, "apply", "-f", Manifests+"worker-access.yaml"); err != nil {
		return err
	}
	kubeconfig, err := c.ControlPlane.KubeconfigForServiceAccount(ctx, kueuemanager.Namespace, "multikueue")
	if err != nil {
		return err
	}
	if err := manager.kubectl(ctx, "create", "secret", "generic", c.ID+"-kubeconfig", "-n", kueuemanager.Namespace, "--from-file=kubeconfig="+kubeconfig); err != nil {
		return err
	}
	return c.applyQueue(ctx, "worker.yaml")
}

// applyQueue applies a file of Manifests, and waits until its queue is active.
func (c *Cluster) applyQueue(ctx context.Context, file string) error {
	if err := c.kubectl(ctx, "apply", "-n", c.namespace, "-f", Manifests+file); err != nil {
		return err
	}
	return c.kubectl(ctx, "wait", "--for=condition=Active", "clusterqueue/"+Queue, "--timeout="+startTimeout.String())
}

func (c *Cluster) kubectl(ctx context.Context, args ...string) error {
	path, err := controlplane.Binary("kubectl")
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, path, append([]string{"--kubeconfig=" + c.ControlPlane.Kubeconfig()}, args...)...)
	cmd.Dir = c.root
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("cluster %s: kubectl %s: %w\n%s", c.ID, strings.Join(args, " "), err, out)
	}
	return nil
}

func (c *Cluster) stop() (err error) {
	if c.kueue != nil {
		err = c.kueue.Stop()
	}
	if c.ControlPlane != nil {
		err = errors.Join(err, c.ControlPlane.Stop())
	}
	return err
}
