package integration

import (
	"context"
	"maps"
	"slices"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

const (
	// tenantLabel has the name of the tenant on its nodes.
	tenantLabel = "example.com/tenant"
	// urgentClass is the name of a PriorityClass and of a WorkloadPriorityClass.
	urgentClass = "kueue-urgent"
	// maxTenants is how many tenants run at a time. Each pass of the check waits for the writes of all of them, so on a busy machine more
	// tenants make each one's waits time out.
	maxTenants = 10
)

// sharedCluster is Kueue, both schedulers, the manager and the autoscaler, for tests that run at the same time.
type sharedCluster struct {
	*kueueCluster
	// cached keeps the polls of so many tests away from the API server.
	cached client.Reader

	mu sync.Mutex
	// The keys are the names of the tenants.
	offerings  map[string][]configv1alpha1.Offering
	admissions map[string][]string // names of Jobs, in the order of their admissions
	// admitted has each Workload as it was at its last admission.
	admitted map[types.UID]*kueue.Workload
}

// tenant is a namespace with queues and offerings that no other one uses.
type tenant struct {
	*kueueCluster
	cluster *sharedCluster
	// revision counts the changes of its offerings.
	revision int
}

func startSharedCluster(t *testing.T) *sharedCluster {
	t.Helper()
	return startSharedClusterWith(t, fleetOptions{kubeScheduler: true})
}

func startSharedClusterWith(t *testing.T, options fleetOptions) *sharedCluster {
	t.Helper()
	c := &sharedCluster{
		kueueCluster: startKueueWith(t, options).in(t, "kueue-tenants"),
		offerings:    map[string][]configv1alpha1.Offering{},
		admissions:   map[string][]string{},
		admitted:     map[types.UID]*kueue.Workload{},
	}
	c.createForTest(
		&schedulingv1.PriorityClass{ObjectMeta: metav1.ObjectMeta{Name: urgentClass}, Value: 1000},
		&kueue.WorkloadPriorityClass{ObjectMeta: metav1.ObjectMeta{Name: urgentClass}, Value: 1000},
	)
	c.cached = follow(t, cache.Options{Scheme: c.client.Scheme()}, toolscache.ResourceEventHandlerFuncs{UpdateFunc: c.recordAdmission},
		&kueue.Workload{}, &corev1.Pod{}, &corev1.Node{}, &fleetv1alpha1.AvailableCapacity{})
	return c
}

func (c *sharedCluster) recordAdmission(before, after any) {
	wl, ok := after.(*kueue.Workload)
	if !ok || !is(wl, kueue.WorkloadAdmitted) || is(before.(*kueue.Workload), kueue.WorkloadAdmitted) {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.admissions[wl.Namespace] = append(c.admissions[wl.Namespace], wl.OwnerReferences[0].Name)
	c.admitted[wl.UID] = wl
}

func (c *sharedCluster) lastAdmissionOf(wl *kueue.Workload) *kueue.Workload {
	c.mu.Lock()
	defer c.mu.Unlock()
	return orEmpty(c.admitted[wl.UID])
}

func (c *sharedCluster) admissionsOf(tenant string) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.admissions[tenant])
}

func (c *sharedCluster) newTenant(t *testing.T, name string) *tenant {
	t.Helper()
	k := &kueueCluster{t: t, fleet: c.fleet, client: c.client, ns: namespace(t, name)}
	return &tenant{kueueCluster: k, cluster: c}
}

// runTenants runs the cases side by side, each as a tenant. They mostly wait, and t.Parallel would run only one for each core.
func (c *sharedCluster) runTenants(cases map[string]func(*tenant)) {
	var group sync.WaitGroup
	running := make(chan struct{}, maxTenants)
	for _, name := range slices.Sorted(maps.Keys(cases)) {
		running <- struct{}{}
		group.Go(func() {
			defer func() { <-running }()
			c.t.Run(name, func(t *testing.T) { cases[name](c.newTenant(t, name)) })
		})
	}
	group.Wait()
}

// createForTest creates objects that clean does not know, and deletes them after the test.
func (k *kueueCluster) createForTest(objects ...client.Object) {
	k.t.Helper()
	k.create(objects...)
	k.t.Cleanup(func() {
		ctx, cancel := cleanupContext()
		defer cancel()
		for _, o := range objects {
			if err := k.client.Delete(ctx, o); err != nil {
				k.t.Error(err)
			}
		}
	})
}

// read lists objects from the cache.
func (n *tenant) read(into client.ObjectList, options ...client.ListOption) {
	n.t.Helper()
	if err := n.cluster.cached.List(context.WithoutCancel(n.t.Context()), into, options...); err != nil {
		n.t.Fatal(err)
	}
}
