package aws

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/internal/harness/chart"
	"github.com/drover-sh/drover/internal/harness/machines"
)

const fleetStock = 4

// fleet is two clusters, each with its own Karpenter. The autoscaler runs in west.
type fleet struct {
	west, east *bench
	toEast     *front
}

// newFleet installs the chart as the guide does. both and inWest are values as for --set. The autoscaler also gets the cluster north, with
// the kubeconfig of east by mistake.
func newFleet(t *testing.T, both, inWest string) *fleet {
	f := &fleet{west: newBench(t), east: newBench(t)}
	west := f.west
	east := f.east
	f.toEast = newFront(east)
	east.kubelet.addresses.Store("drover-autoscaler/grpc", west.kubelet.address("drover-autoscaler", "grpc"))
	certs := t.TempDir()
	west.must("drover-certificates", "files", "--dir", certs, "--cluster=west,east")
	install := func(b *bench, id, values string) {
		b.must("helm", "install", "drover", chart.Dir, "--set", both+",certificates.issuer=None,clusterID="+id+","+values)
		b.kubectl("apply", "-f", filepath.Join(certs, "manager-"+id+".yaml"))
		b.create(&schedulingv1.PriorityClass{ObjectMeta: metav1.ObjectMeta{Name: "urgent"}, Value: 1000})
	}
	install(east, "east", "autoscaler.enabled=false,manager.config.autoscaler.address=autoscaler.example.com:9443")
	install(west, "west", "karpenter.clusters[0].id=east,karpenter.clusters[1].id=north,autoscaler.config.policy.preemption=true,"+inWest)
	kubeconfig := f.toEast.kubeconfig(east)
	west.create(&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: droverNamespace, Name: "drover-clusters"},
		Data: map[string][]byte{"east": kubeconfig, "north": kubeconfig}})
	// The autoscaler's pod waits for its certificate, and the bench mounts no Secret that is created after the start.
	west.kubectl("apply", "-f", filepath.Join(certs, "autoscaler.yaml"))
	west.awaitDrover()
	west.eventually("the autoscaler refuses the kubeconfig of north", func() error {
		log, err := os.ReadFile(west.group.LogFile("drover-autoscaler"))
		return unless(strings.Contains(string(log), "whose chart has clusterID=north"), "its log does not say so: %v", err)
	})
	return f
}

// job creates a Job whose pods each need a node of the type m5.xlarge.
func (b *bench) job(name string, pods int, scheduler, priorityClass string) {
	b.t.Helper()
	b.apply(fmt.Sprintf(`
apiVersion: batch/v1
kind: Job
metadata: {name: %s}
spec:
  parallelism: %d
  backoffLimit: 100
  template:
    metadata: {labels: {app: %[1]s}}
    spec:
      schedulerName: %[3]s
      priorityClassName: %q
      restartPolicy: Never
      containers: [{name: main, image: work, resources: {requests: {cpu: "3"}}}]`, name, pods, scheduler, priorityClass))
}

// wantLaunches checks their number in each cluster, that EC2 has refused none, and that the stock was never exceeded.
func (f *fleet) wantLaunches(west, east int) {
	t := f.west.t
	t.Helper()
	inWest := f.west.launches()
	inEast := f.east.launches()
	if len(inWest) != west || len(inEast) != east {
		t.Fatalf("west has the launches %v and east %v, want %d and %d", inWest, inEast, west, east)
	}
	all := slices.Concat(inWest, inEast)
	for _, l := range all {
		running := slices.DeleteFunc(slices.Clone(all), func(other machines.Launch) bool {
			return other.From.After(l.From) || (other.Terminated && other.Until.Before(l.From))
		})
		if l.Error != "" || len(running) > fleetStock {
			t.Fatalf("at the launch %s, the fleet had %v", l, running)
		}
	}
}

func (f *fleet) awaitMetric(sample string) {
	f.west.t.Helper()
	f.west.eventually("the autoscaler has "+sample, func() error {
		metrics, err := f.west.kubelet.get("drover-autoscaler", "metrics", "/metrics")
		return unless(strings.Contains(metrics, "drover_autoscaler_"+sample+"\n"), "it has not: %v", err)
	})
}

func TestAFleetSharesAnOfferingsFile(t *testing.T) {
	t.Parallel()
	var values []string
	for _, field := range []string{"name=large", "instanceType=m5.xlarge", "allocatable.cpu=3900m", "allocatable.memory=14Gi", "cost=1", "prepaid=true",
		"domains[0].name=" + zoneA, fmt.Sprint("domains[0].stock=", fleetStock)} {
		values = append(values, "autoscaler.offerings[0]."+field)
	}
	f := newFleet(t, "karpenter.enabled=true", strings.Join(values, ","))
	west := f.west
	east := f.east
	east.job("low", 3, "drover-scheduler", "")
	east.awaitRunning("low", 3)

	// The manager of east still sends its demand, and would drain its nodes.
	f.toEast.cut()
	f.awaitMetric(`cluster_unreachable{cluster="east"} 1`)
	east.job("more", 1, "drover-scheduler", "")
	east.eventually("a request says why it gets no node", func() error {
		requests := east.kubectl("get", "capacityrequests,events", "-o=json")
		return unless(strings.Contains(requests, "cannot reach the cluster's API server"), "none does")
	})
	west.job("urgent", fleetStock, "drover-scheduler", "urgent")
	west.awaitRunning("urgent", 1)
	f.awaitMetric(`reclaims_wanted{cluster="east"} 0`)
	east.check(unless(len(east.running("low")) == 3, "pods of the unreachable cluster were evicted"))
	f.wantLaunches(1, 3)

	f.toEast.down.Store(false)
	west.awaitRunning("urgent", fleetStock)
	f.wantLaunches(fleetStock, 3)
}

func TestAFleetSharesAReservation(t *testing.T) {
	t.Parallel()
	f := newFleet(t, nodePoolValues+","+soon, fmt.Sprint("karpenter.reservations.cr-1=", fleetStock))
	west := f.west
	east := f.east
	selectReservation(west, east, "batch")
	selectReservation(east, west, "training")

	west.job("low", fleetStock+1, corev1.DefaultSchedulerName, "")
	west.awaitRunning("low", fleetStock)
	refreshReservations(east)
	east.job("urgent", 3, corev1.DefaultSchedulerName, "urgent")
	east.eventually("Karpenter has refused a machine that west has freed, or has noticed that by itself", func() error {
		refusals := east.kubectl("get", "events", "--field-selector=reason=InsufficientCapacityError", "-o=name")
		return unless(len(west.instances()) == 1 && (refusals != "" || len(east.launches()) > 0), "west has %v", west.instances())
	})
	refreshReservations(east)
	east.awaitRunning("urgent", 3)
	f.wantLaunches(fleetStock, 3)

	// While east cannot be reached, its Karpenter takes the last machine.
	f.toEast.cut()
	west.kubectl("delete", "job", "low")
	west.eventually("west has returned its machine", func() error { return unless(len(west.instances()) == 0, "it has %v", west.instances()) })
	east.awaitEvent("training", "FellBack")
	refreshReservations(east)
	east.job("meanwhile", 1, corev1.DefaultSchedulerName, "")
	east.check(unless(east.plannedByKarpenter(east.awaitLaunches("meanwhile", 1)[0]), "Drover has launched in a cluster that it cannot reach"))
	f.awaitMetric(`offering_available{domain="us-west-2a",offering="batch-m5-xlarge-cr-1"} 1`)

	f.toEast.down.Store(false)
	f.awaitMetric(`machines{cluster="east",state="Active"} 4`)
	f.awaitMetric(`offering_available{domain="us-west-2a",offering="batch-m5-xlarge-cr-1"} 0`)
	f.wantLaunches(fleetStock, fleetStock)
	east.check(unless(len(east.instances()) == fleetStock, "east has lost a node: %v", east.launches()))

	east.must("helm", "uninstall", "drover")
	if marks := east.kubectl("get", "nodepools,nodeclaims,nodes", "-o=json"); strings.Contains(marks, takenOver) {
		t.Errorf("east has %s after the uninstallation", takenOver)
	}
}

// selectReservation hands over a NodePool that has only the reservation cr-1.
func selectReservation(b, neighbour *bench, pool string) {
	b.changeEC2(func(e *machines.EC2) {
		e.Reservations = []machines.Reservation{{ID: "cr-1", Type: "m5.xlarge", Zone: zoneA, Count: fleetStock}}
		e.Neighbours = []string{neighbour.karpenter.StateFile()}
	})
	b.apply(nodeClass("default", withReservations), nodePool(pool, "default", in(capacityTypeLabel, "reserved")))
	b.kubectl("patch", "nodepool", pool, "--type=merge", "-p", `{"spec": {"disruption": {"consolidateAfter": "0s", "budgets": [{"nodes": "100%"}]}}}`)
	b.takeOver(pool)
	b.awaitTakeOvers(pool, 1)
}

// refreshReservations makes Karpenter count the reservations now. On its own, it does that within two minutes.
func refreshReservations(b *bench) {
	b.changeEC2(func(e *machines.EC2) { e.Prices = map[string]float64{"t3.large": e.Prices["t3.large"] + 1} })
}
