// Command day runs Karpenter's controllers against Drover's simulator, which has the workloads, kube-scheduler's plugins, the machines and the bill. BenchmarkKarpenter
// in bench/internal/day starts it, and the two take turns over standard input and output.
//
// It runs all controllers that Karpenter's operator runs, except those for metrics, with their own watches, queues and delays. They run in the
// virtual time of testing/synctest, which stands still while any of them computes. So a decision takes no time, and no time-out cuts a search short.
// To save CPU time, idleSkipper skips a disruption pass if nothing has changed since the last one. EVERY_PASS turns this off.
//
// Karpenter has its default options, and reads its usual environment variables, such as PREFERENCE_POLICY. Its one NodePool has the defaults of
// the CRD, and allows all instance types. NODEPOOL_BUDGET, NODEPOOL_POLICY and NODEPOOL_CONSOLIDATE_AFTER replace its disruption settings.
//
// The program ends at the first error that Karpenter logs. With LOG_LEVEL it goes on instead, and writes the log to standard error.
//
// Start reading at run.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/awslabs/operatorpkg/status"
	"github.com/go-logr/zapr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	kwokapis "sigs.k8s.io/karpenter/kwok/apis"
	kwok "sigs.k8s.io/karpenter/kwok/apis/v1alpha1"
	v1 "sigs.k8s.io/karpenter/pkg/apis/v1"
	"sigs.k8s.io/karpenter/pkg/controllers"
	"sigs.k8s.io/karpenter/pkg/controllers/disruption"
	"sigs.k8s.io/karpenter/pkg/controllers/nodeoverlay"
	"sigs.k8s.io/karpenter/pkg/controllers/state"
	"sigs.k8s.io/karpenter/pkg/events"
	"sigs.k8s.io/karpenter/pkg/operator/logging"
	"sigs.k8s.io/karpenter/pkg/operator/options"
)

func main() {
	out := os.Stdout
	os.Stdout = os.Stderr // for Karpenter's log, and the package testing
	// synctest needs a testing.T.
	play := func(t *testing.T) {
		synctest.Test(t, func(*testing.T) {
			// The controllers never return, so the process ends here.
			if err := run(os.Stdin, out); err != nil {
				fail(err)
			}
			os.Exit(0)
		})
	}
	all := func(_, _ string) (bool, error) { return true, nil }
	testing.Main(all, []testing.InternalTest{{Name: "Day", F: play}}, nil, nil)
}

func fail(err error) {
	fmt.Fprintln(os.Stderr, err)
	os.Exit(1)
}

// run answers each turn of the simulator, until the input ends.
func run(in io.Reader, out io.Writer) error {
	decoder := json.NewDecoder(in)
	decoder.DisallowUnknownFields()
	encoder := json.NewEncoder(out)
	sim := newSimulator()
	for first := true; ; first = false {
		var t turn
		if err := decoder.Decode(&t); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return fmt.Errorf("reading a turn: %w", err)
		}
		if first {
			time.Sleep(time.Until(t.Now))
			if err := startKarpenter(sim.api, newCloud(sim, t.Offerings)); err != nil {
				return fmt.Errorf("starting Karpenter: %w", err)
			}
		}
		reply, err := sim.play(&t)
		if err != nil {
			return err
		}
		if err := encoder.Encode(reply); err != nil {
			return fmt.Errorf("writing a reply: %w", err)
		}
	}
}

func startKarpenter(api *apiServer, cloud *cloud) error {
	settings := &options.Options{}
	flags := &options.FlagSet{FlagSet: flag.NewFlagSet("karpenter", flag.ContinueOnError)}
	settings.AddFlags(flags)
	if err := settings.Parse(flags, "--disable-cluster-state-observability=true"); err != nil {
		return err
	}
	ctx := settings.ToContext(context.Background())
	logger := errorLogger()
	if os.Getenv("LOG_LEVEL") != "" {
		logger = zapr.NewLogger(logging.NewLogger(ctx, "controller"))
	}
	log.SetLogger(logger)
	for _, object := range []client.Object{newNodeClass(), newNodePool()} {
		if err := api.client.Create(ctx, object); err != nil {
			return err
		}
	}
	m := &manager{api: api, logger: logger}
	virtual := clock.RealClock{}
	cluster := state.NewCluster(virtual, api.client, cloud)
	for _, c := range controllers.NewControllers(ctx, m, virtual, api.client, noEvents{}, cloud, cloud, cluster, nodeoverlay.NewInstanceTypeStore()) {
		if d, ok := c.(*disruption.Controller); ok && os.Getenv("EVERY_PASS") == "" {
			c = &idleSkipper{Controller: d, cache: api.cache, cluster: cluster}
		}
		if err := c.Register(ctx, m); err != nil {
			return err
		}
	}
	m.start(ctx)
	synctest.Wait()
	return nil
}

func newNodeClass() *kwok.KWOKNodeClass {
	class := &kwok.KWOKNodeClass{ObjectMeta: metav1.ObjectMeta{Name: "default", Generation: 1}}
	class.StatusConditions().SetTrue(status.ConditionReady)
	return class
}

// newNodePool sets the defaults that the API server would take from the CRD.
func newNodePool() *v1.NodePool {
	pool := &v1.NodePool{ObjectMeta: metav1.ObjectMeta{Name: "default"}}
	pool.Spec.Template.Spec.NodeClassRef = &v1.NodeClassReference{Group: kwokapis.Group, Kind: "KWOKNodeClass", Name: "default"}
	// Without this, Karpenter would ask for spot machines as replacements, and there are none.
	pool.Spec.Template.Spec.Requirements = []v1.NodeSelectorRequirementWithMinValues{
		{Key: v1.CapacityTypeLabelKey, Operator: corev1.NodeSelectorOpIn, Values: []string{v1.CapacityTypeOnDemand}},
	}
	pool.Spec.Template.Spec.ExpireAfter = v1.MustParseNillableDuration("720h")
	pool.Spec.Disruption = v1.Disruption{
		ConsolidationPolicy: cmp.Or(v1.ConsolidationPolicy(os.Getenv("NODEPOOL_POLICY")), v1.ConsolidationPolicyWhenEmptyOrUnderutilized),
		ConsolidateAfter:    v1.MustParseNillableDuration(cmp.Or(os.Getenv("NODEPOOL_CONSOLIDATE_AFTER"), "0s")),
		Budgets:             []v1.Budget{{Nodes: cmp.Or(os.Getenv("NODEPOOL_BUDGET"), "10%")}},
	}
	return pool
}

// noEvents drops Kubernetes Events.
type noEvents struct{}

func (noEvents) Publish(...events.Event) {}
