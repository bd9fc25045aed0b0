// Package objectstest tests providers of package objects with the real controllers of their objects.
package objectstest

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/dynamic"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/autoscaler/provider/providertest"
	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/machines"
	"github.com/drover-sh/drover/internal/harness/process"
)

const (
	// patience is the timeout for expected changes.
	patience = 2 * time.Minute
	// Cluster is the id of the cluster that machines are launched into.
	Cluster = "east"
	// stock of the first offering in its domain.
	stock = 8
)

// Nodes is the resource of Nodes.
var Nodes = schema.GroupVersionResource{Version: "v1", Resource: "nodes"}

// Env is an API server with controllers. The provider under test has only the rights that the chart grants.
type Env struct {
	// Chart is the folder of the provider's manifests in the chart.
	Chart string
	// Programs of bin/machines that the controllers need.
	Programs []string
	// Offerings is an OfferingList. The suite launches the first in its first domain.
	Offerings string
	// Machines are the objects of machines, and Parts those that they refer to. Their names are the machines' IDs.
	Machines  schema.GroupVersionResource
	Parts     []schema.GroupVersionResource
	Namespace string

	CRDs        func(root string) ([]string, error)
	Controllers func(root string, group *process.Group, kubeconfig string) (*machines.Controllers, error)
	// Prepare creates the objects that the provider requires in the cluster.
	Prepare func(ctx context.Context, client dynamic.Interface, kubeconfig string, offerings []configv1alpha1.Offering) error
	// New returns a provider with a kubeconfig and a file of Offerings.
	New func(kubeconfig, offeringsFile string) (provider.Interface, error)

	// These are set by Run: an administrator's client and kubeconfig, and the arguments of New.
	Client                           dynamic.Interface
	Admin, Kubeconfig, OfferingsFile string

	controllers *machines.Controllers
	offering    provider.Offering
	missing     bool
}

// Run runs the tests of a package, for TestMain. With -short it starts nothing, and the tests that need the controllers are skipped.
func (e *Env) Run(m *testing.M) int {
	code, err := e.run(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return code
}

func (e *Env) run(m *testing.M) (code int, err error) {
	flag.Parse()
	if testing.Short() {
		return m.Run(), nil
	}
	root, err := controlplane.RepositoryRoot()
	if err != nil {
		return 1, err
	}
	for _, program := range e.Programs {
		if _, err := os.Stat(filepath.Join(root, "bin/machines", program)); err != nil {
			e.missing = true
			return m.Run(), nil
		}
	}
	dir, err := os.MkdirTemp("", "provider-test-")
	if err != nil {
		return 1, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	crds, err := e.CRDs(root)
	if err != nil {
		return 1, err
	}
	cp, err := controlplane.Start(ctx, controlplane.Options{Dir: filepath.Join(dir, "control-plane"), CRDPaths: crds})
	if err != nil {
		return 1, err
	}
	defer func() { err = errors.Join(err, cp.Stop()) }()
	group, err := process.NewGroup(dir)
	if err != nil {
		return 1, err
	}
	defer func() { err = errors.Join(err, group.Stop(10*time.Second)) }()
	if e.controllers, err = e.Controllers(root, group, cp.Kubeconfig()); err != nil {
		return 1, err
	}
	if err := e.controllers.Start(ctx); err != nil {
		return 1, err
	}
	if err := e.prepare(ctx, cp, root, dir); err != nil {
		return 1, err
	}
	return m.Run(), nil
}

func (e *Env) prepare(ctx context.Context, cp *controlplane.ControlPlane, root, dir string) (err error) {
	e.Admin = cp.Kubeconfig()
	if e.Client, err = dynamic.NewForConfig(cp.Config()); err != nil {
		return err
	}
	var list configv1alpha1.OfferingList
	if err := configv1alpha1.Decode([]byte(e.Offerings), &list); err != nil {
		return err
	}
	if e.offering, err = provider.OfferingFrom(&list.Offerings[0]); err != nil {
		return err
	}
	e.OfferingsFile = filepath.Join(dir, "offerings.yaml")
	if err := os.WriteFile(e.OfferingsFile, []byte(e.Offerings), 0o600); err != nil {
		return err
	}
	if err := e.Prepare(ctx, e.Client, cp.Kubeconfig(), list.Offerings); err != nil {
		return err
	}
	kubectl, err := controlplane.Binary("kubectl")
	if err != nil {
		return err
	}
	const namespace, account = "fleet-system", "drover-autoscaler"
	chart := filepath.Join(root, "manifests/chart")
	for _, args := range []string{"create namespace " + namespace, "-n " + namespace + " create serviceaccount " + account,
		"apply --server-side -f " + filepath.Join(chart, e.Chart, "role.yaml") + " -f " + filepath.Join(chart, "autoscaler/policy.yaml") +
			" -f " + filepath.Join(chart, "autoscaler/role_bindings.yaml")} {
		command := exec.CommandContext(ctx, kubectl, append(strings.Fields(args), "--kubeconfig", cp.Kubeconfig())...)
		if out, err := command.CombinedOutput(); err != nil {
			return fmt.Errorf("kubectl %s: %w: %s", args, err, out)
		}
	}
	e.Kubeconfig, err = cp.KubeconfigForServiceAccount(ctx, namespace, account)
	return err
}

// Request returns a request for a machine of the first offering.
func (e *Env) Request(id string) provider.Request {
	return provider.Request{Ref: provider.Ref{ID: id, Cluster: Cluster}, Offering: e.offering.Name, Domain: e.offering.Domains[0].Name, Labels: e.labels()}
}

func (e *Env) labels() map[string]string {
	out := maps.Clone(e.offering.Labels)
	maps.Copy(out, e.offering.Domains[0].Labels)
	return out
}

func (e *Env) needControllers(t *testing.T) {
	t.Helper()
	switch {
	case testing.Short():
		t.Skip("-short: needs an API server")
	case e.missing:
		t.Fatal("the controllers are missing: run `make control-plane machines`")
	}
}

// Subject is the provider for the conformance suite.
func (e *Env) Subject(t *testing.T, faults providertest.Faults) providertest.Subject {
	e.needControllers(t)
	domain := e.offering.Domains[0].Name
	settings := machines.Settings{Stock: map[string]int{e.offering.InstanceType + "/" + domain: stock}, Failure: faults.LaunchFailure}
	if faults.Slow {
		settings.Latency.Duration = time.Second
	}
	if err := e.controllers.Set(settings); err != nil {
		t.Fatal(err)
	}
	// Deleting the object is an interruption, as the controllers drain the machine.
	end := func(t *testing.T, id string) {
		if err := e.Client.Resource(e.Machines).Namespace(e.Namespace).Delete(t.Context(), id, metav1.DeleteOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	return providertest.Subject{
		New: func(t *testing.T) provider.Interface {
			p, err := e.New(e.Kubeconfig, e.OfferingsFile)
			if err != nil {
				t.Fatal(err)
			}
			return p
		},
		Cluster: Cluster, Offering: e.offering.Name, Domain: domain, Stock: stock,
		Labels: e.labels(), Allocatable: e.offering.Allocatable,
		Existing: func(t *testing.T) []string { return e.ids(t, Nodes) },
		Delete:   end, Interrupt: end,
		Away: func(t *testing.T) func() {
			if err := e.controllers.Kill(); err != nil {
				t.Fatal(err)
			}
			return func() {
				if err := e.controllers.Start(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
		},
		Changes: e.changes,
	}
}

// idOf returns the id of the machine that an object belongs to.
func idOf(object metav1.Object) string {
	return cmp.Or(object.GetLabels()[corev1.LabelHostname], object.GetName())
}

func (e *Env) ids(t *testing.T, resource schema.GroupVersionResource) (out []string) {
	t.Helper()
	list, err := e.Client.Resource(resource).List(t.Context(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	for i := range list.Items {
		out = append(out, idOf(&list.Items[i]))
	}
	return out
}

func (e *Env) all() []schema.GroupVersionResource {
	return append(slices.Clone(e.Parts), e.Machines, Nodes)
}

// Empty fails the test if some objects of machines are not deleted.
func (e *Env) Empty(t *testing.T) {
	t.Helper()
	e.needControllers(t)
	var left []string
	if err := wait.PollUntilContextTimeout(t.Context(), 50*time.Millisecond, patience, true, func(context.Context) (bool, error) {
		left = nil
		for _, resource := range e.all() {
			for _, id := range e.ids(t, resource) {
				left = append(left, resource.Resource+"/"+id)
			}
		}
		return len(left) == 0, nil
	}); err != nil {
		t.Errorf("there are still %v", left)
	}
}

func (e *Env) changes(t *testing.T, id string) <-chan struct{} {
	out := make(chan struct{}, 1000)
	for _, resource := range e.all() {
		list, err := e.Client.Resource(resource).List(t.Context(), metav1.ListOptions{})
		if err != nil {
			t.Fatal(err)
		}
		w, err := e.Client.Resource(resource).Watch(t.Context(), metav1.ListOptions{ResourceVersion: list.GetResourceVersion()})
		if err != nil {
			t.Fatal(err)
		}
		go func() {
			for event := range w.ResultChan() { // until the test's context ends
				if object, is := event.Object.(metav1.Object); is && idOf(object) == id {
					out <- struct{}{}
				}
			}
		}()
	}
	return out
}

// Start runs a provider until the test ends.
func (e *Env) Start(t *testing.T, faults providertest.Faults) *providertest.Process {
	return providertest.Start(t, e.Subject(t, faults).New(t))
}
