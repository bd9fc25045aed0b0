package integration

import (
	"context"
	"fmt"
	"maps"
	"math"
	"net"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"google.golang.org/grpc"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/rand"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	providergrpc "github.com/drover-sh/drover/autoscaler/provider/grpc"
	"github.com/drover-sh/drover/internal/providers/kwok"
	"github.com/drover-sh/drover/internal/simulate"
)

// One scenario runs in the simulator and on the control plane. After each event, the control plane has to come to rest with the nodes that
// the simulator has at that point. At the end, the launches have to be equal, and the evictions within 20%.
func TestSimulatorAgreesWithControlPlane(t *testing.T) {
	scenario := readScenario(t)
	simulated := simulateEvents(t, scenario, len(scenario.Events))
	if simulated.Evictions < 10 || simulated.Pending > 0 {
		t.Fatalf("the simulator has %d evictions and %d pending pods; the comparison needs at least 10, and none", simulated.Evictions, simulated.Pending)
	}
	withoutBudget := readScenario(t)
	withoutBudget.Clusters[0].Objects = nil
	if cost := simulateEvents(t, withoutBudget, len(scenario.Events)).CostTotal; cost >= simulated.CostTotal {
		t.Errorf("the budget delays no drain in the simulator: the nodes cost %v with it, and %v without", simulated.CostTotal, cost)
	}

	r := startReplay(t, scenario)
	seen := record(t)
	for i, event := range scenario.Events {
		r.play(t, event)
		r.waitAtRest(t, i, simulateEvents(t, scenario, i+1).Offerings)
	}

	seen.expectNodes(t, simulated.Launches)
	readAudit(t)
	evicted := audited.evicted[r.ns]
	refused := audited.delayed[r.ns]
	t.Logf("nodes: %v; evictions: %d in the simulator, %d on the control plane, where the budget refused %d attempts",
		simulated.Offerings, simulated.Evictions, evicted, refused)
	if math.Abs(float64(simulated.Evictions-evicted)) > 0.2*float64(evicted) {
		t.Errorf("%d evictions in the simulator are not within 20%% of the %d on the control plane", simulated.Evictions, evicted)
	}
	if refused == 0 {
		t.Error("the budget delayed no eviction on the control plane")
	}
}

func readScenario(t *testing.T) *simulate.Scenario {
	t.Helper()
	data, err := os.ReadFile("testdata/simulated.yaml")
	if err != nil {
		t.Fatal(err)
	}
	scenario, err := simulate.Parse(data)
	if err != nil {
		t.Fatal(err)
	}
	return scenario
}

// simulateEvents simulates the first n events of a scenario, until the time of the next one.
func simulateEvents(t *testing.T, scenario *simulate.Scenario, n int) *simulate.Result {
	t.Helper()
	first := *scenario
	if n < len(scenario.Events) {
		first.Events = scenario.Events[:n]
		first.Until = scenario.Events[n].At
	}
	result, err := simulate.Run(t.Context(), &first)
	if err != nil {
		t.Fatal(err)
	}
	return result
}

// replay plays a scenario with one cluster on the control plane. It ignores the times of events.
type replay struct {
	fleet     *fleet
	cloud     *cloud
	ns        string
	offerings []configv1alpha1.Offering
	pods      map[string]int // by workload
	podStart  time.Duration
}

func startReplay(t *testing.T, scenario *simulate.Scenario) *replay {
	t.Helper()
	r := &replay{pods: map[string]int{}, podStart: scenario.Clusters[0].Pods.Start.Duration}
	for i := range scenario.Offerings {
		r.offerings = append(r.offerings, *scenario.Offerings[i].DeepCopy())
	}
	r.fleet = startFleet(t, fleetOptions{offerings: r.offeringsFile(t), autoscaler: func(c *configv1alpha1.AutoscalerConfiguration) {
		c.Policy = scenario.Policy
		c.Provider.KWOK.LaunchLatency = &scenario.Nodes[0].Launch
		c.Provider.KWOK.RegisterLatency = &scenario.Nodes[0].Register
		r.cloud = startCloud(t, c.Provider.KWOK)
		c.Provider = configv1alpha1.ProviderConfig{
			GRPC: &configv1alpha1.GRPCProvider{Address: r.cloud.address, TLS: configv1alpha1.ClientTLS{Insecure: true}},
		}
	}, manager: func(c *configv1alpha1.ManagerConfiguration) {
		c.Reclaim.EvictionRetry = &metav1.Duration{Duration: time.Second} // only to save time
	}})
	r.ns = namespace(t, "simulated-"+rand.String(5)) // the audit log also has earlier runs
	for _, raw := range scenario.Clusters[0].Objects {
		object := &unstructured.Unstructured{}
		if err := object.UnmarshalJSON(raw); err != nil {
			t.Fatal(err)
		}
		object.SetNamespace(r.ns)
		create(t, object)
	}
	return r
}

func (r *replay) offeringsFile(t *testing.T) string {
	t.Helper()
	data, err := yaml.Marshal(configv1alpha1.OfferingList{
		TypeMeta: metav1.TypeMeta{APIVersion: configv1alpha1.GroupVersion.String(), Kind: "OfferingList"}, Offerings: r.offerings,
	})
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func (r *replay) play(t *testing.T, e simulate.Event) {
	t.Helper()
	switch {
	case e.Create != nil:
		template := e.Create.Template.DeepCopy()
		metav1.SetMetaDataAnnotation(&template.ObjectMeta, "playground.drover.sh/start-for", r.podStart.String())
		template.Spec.SchedulerName = "drover-scheduler"
		create(t, &appsv1.Deployment{
			ObjectMeta: metav1.ObjectMeta{Namespace: r.ns, Name: e.Create.Name},
			Spec: appsv1.DeploymentSpec{
				Replicas: new(int32(e.Create.Replicas)), Selector: &metav1.LabelSelector{MatchLabels: template.Labels}, Template: *template,
			},
		})
		r.pods[e.Create.Name] = e.Create.Replicas
	case e.Scale != nil:
		patch := client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"spec": {"replicas": %d}}`, e.Scale.Replicas))
		if err := env.client.Patch(t.Context(), &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: r.ns, Name: e.Scale.Name}}, patch); err != nil {
			t.Fatal(err)
		}
		r.pods[e.Scale.Name] = e.Scale.Replicas
	case e.Stock != nil:
		r.setStock(t, e.Offering, e.Stock)
	case e.Interrupt != nil:
		r.cloud.interrupt(t, e.Interrupt.Offering, e.Interrupt.Count)
	default:
		t.Fatalf("the event at %s cannot be played on the control plane", e.At.Duration)
	}
}

// setStock changes the stock of an offering with one domain, and waits until the cluster has heard of it from the autoscaler.
func (r *replay) setStock(t *testing.T, offering string, stock map[string]int32) {
	t.Helper()
	i := slices.IndexFunc(r.offerings, func(o configv1alpha1.Offering) bool { return o.Name == offering })
	domain := &r.offerings[i].Domains[0]
	domain.Stock = stock[domain.Name]
	r.fleet.setOfferings(t, r.offeringsFile(t))
	waitAvailable(t, offering, max(0, domain.Stock-int32(len(r.cloud.machines(t, offering)))))
}

// waitAtRest waits until all pods run on these nodes, by offering, and no node is on its way, cordoned or interrupted.
func (r *replay) waitAtRest(t *testing.T, event int, want map[string]int) {
	t.Helper()
	what := fmt.Sprintf("after events[%d], the pods %v run on the simulator's nodes, %v", event, r.pods, want)
	eventually(t, what, func(ctx context.Context) (bool, string) {
		found, failure := nodes(ctx)
		var pods corev1.PodList
		var upcoming fleetv1alpha1.UpcomingNodeList
		failure += list(ctx, &pods, client.InNamespace(r.ns)) + list(ctx, &upcoming)
		missing := maps.Clone(r.pods)
		unsettled := len(upcoming.Items)
		for _, p := range pods.Items {
			missing[p.Labels["app"]]--
			if p.Status.Phase != corev1.PodRunning || p.DeletionTimestamp != nil {
				unsettled++
			}
		}
		maps.DeleteFunc(missing, func(_ string, n int) bool { return n == 0 })
		for _, n := range found {
			if n.Spec.Unschedulable || r.cloud.isInterrupted(n.Labels[fleetv1alpha1.LabelProvisioned]) {
				unsettled++
			}
		}
		got := valuesOf(found, corev1.LabelInstanceTypeStable)
		return failure == "" && len(missing)+unsettled == 0 && maps.Equal(got, want),
			fmt.Sprintf("nodes %v, missing pods %v, %d pods or nodes that come or go %s", got, missing, unsettled, failure)
	})
}

// cloud is the kwok provider with interruptions, which it does not have itself. The autoscaler calls it by gRPC. An interrupted machine
// does not end at its notice, so that a slow test does not lose pods: the autoscaler has to drain and terminate it.
type cloud struct {
	provider.Interface
	address     string
	send        func(provider.Event)
	interrupted sync.Map // by the machine's ID
}

func startCloud(t *testing.T, config *configv1alpha1.KWOKProvider) *cloud {
	t.Helper()
	simulated, err := kwok.FromConfig(config, logr.Discard())
	if err != nil {
		t.Fatal(err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	c := &cloud{Interface: simulated, address: listener.Addr().String()}
	server := grpc.NewServer()
	c.send = providergrpc.Register(server, c)
	var running sync.WaitGroup
	running.Go(func() { _ = server.Serve(listener) })
	running.Go(func() { _ = c.Run(t.Context(), c.send) })
	t.Cleanup(func() {
		server.Stop()
		running.Wait()
	})
	return c
}

// List implements provider.Interface.
func (c *cloud) List(ctx context.Context, cluster string) ([]provider.Instance, error) {
	instances, err := c.Interface.List(ctx, cluster)
	for i := range instances {
		instances[i].Interrupted = c.isInterrupted(instances[i].ID)
	}
	return instances, err
}

func (c *cloud) isInterrupted(id string) bool {
	_, is := c.interrupted.Load(id)
	return is
}

func (c *cloud) machines(t *testing.T, offering string) []provider.Instance {
	t.Helper()
	instances, err := c.List(t.Context(), ownCluster)
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(instances, func(i provider.Instance) bool { return i.Offering != offering })
}

func (c *cloud) interrupt(t *testing.T, offering string, count int) {
	t.Helper()
	for _, m := range c.machines(t, offering)[:count] {
		c.interrupted.Store(m.ID, true)
		c.send(provider.Event{Type: provider.Interrupted, Ref: m.Ref})
	}
}
