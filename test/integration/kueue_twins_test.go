package integration

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/kueuemanager"
)

// twinSeedsEnv has a seed, or a range like 1-10. The flag -parallel says how many run at the same time.
const twinSeedsEnv = "DROVER_TWIN_SEEDS"

// TestKueueTwins gives the same random jobs to two equal queues with equal stock, of which one has the check. A job whose pods all run at
// once without the check has to do so with it. By the seed, each queue is two in a cohort, and the quota with the check follows the stock.
// The quota without the check is then written to equal the stock. Each seed also plays the twins of playMixedTwins,
// playLimitedTwins and playOutageTwins.
// The manager has the chart's backstop.schedulerNames, and some jobs are of default-scheduler.
//
// Which of two competing jobs starts first is a race on both sides. So a round has two parts. In the first, one thing happens at a time
// and no job ends: jobs start, a node is lost, and an urgent job preempts. In the second, jobs compete, each side ends a job when it has
// run there, and only the sets of these jobs are compared.
func TestKueueTwins(t *testing.T) {
	first, last := twinSeeds(t)
	restartKueue(t, "twins", kueuemanager.Options{
		Frameworks: startJobControllers(t).Frameworks, FeatureGates: map[string]bool{"ConcurrentAdmission": true},
		Configuration: map[string]any{"fairSharing": map[string]any{"preemptionStrategies": []string{"LessThanOrEqualToFinalShare", "LessThanInitialShare"}}},
	})
	var limited []limitedPlan
	for seed := first; seed <= last; seed++ {
		limited = append(limited, newLimitedPlan(seed, allZones), newLimitedPlan(seed, oneZone))
	}
	cluster := startSharedClusterWith(t, fleetOptions{kubeScheduler: true, autoscaler: func(c *configv1alpha1.AutoscalerConfiguration) {
		for _, p := range limited {
			c.Policy.Limits = append(c.Policy.Limits, p.policyLimits()...)
		}
	}})
	t.Cleanup(cluster.removeJobs)
	skipJobBackoffs(t)
	t.Run("together", func(t *testing.T) {
		play := func(name string, twins func(*testing.T)) {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				twins(t)
			})
		}
		for seed := first; seed <= last; seed++ {
			play(fmt.Sprint("seed-", seed), func(t *testing.T) { playRounds(t, cluster, seed) })
			play(fmt.Sprint("mixed-", seed), func(t *testing.T) { playMixedTwins(t, cluster, seed) })
		}
		for _, p := range limited {
			play(p.name, func(t *testing.T) { playLimitedTwins(t, cluster, p) })
		}
	})
	// All tenants have the same autoscaler, so these run alone.
	for seed := first; seed <= last; seed++ {
		t.Run(fmt.Sprint("outage-", seed), func(t *testing.T) { playOutageTwins(t, cluster, seed) })
	}
}

func playRounds(t *testing.T, cluster *sharedCluster, seed uint64) {
	w := newTwins(t, cluster, fmt.Sprint("twin-", seed), newTwinPlan(seed), noQueueOptions)
	for _, round := range w.plan.rounds {
		w.playInTurn(round)
		w.playBurst(append(round.residents, round.urgent), round.burst, func(j twinJob) bool { return j.pods <= j.maxPods(round.stockAfterLoss) })
	}
}

func noQueueOptions(*tenant) []queueOption { return nil }

func twinSeeds(t *testing.T) (first, last uint64) {
	t.Helper()
	seeds := cmp.Or(os.Getenv(twinSeedsEnv), "7")
	from, to, isRange := strings.Cut(seeds, "-")
	if !isRange {
		to = from
	}
	first, firstErr := strconv.ParseUint(from, 10, 63)
	last, lastErr := strconv.ParseUint(to, 10, 63)
	if firstErr != nil || lastErr != nil || last < first {
		t.Fatalf("%s: %q is neither a number nor a range like 1-10", twinSeedsEnv, seeds)
	}
	return first, last
}

type twins struct {
	t              *testing.T
	plan           twinPlan
	plain, checked *tenant
	// stock is what each side has now.
	stock  stocks
	queues []string
}

func newTwins(t *testing.T, cluster *sharedCluster, name string, plan twinPlan, options func(*tenant) []queueOption) *twins {
	w := &twins{t: t, plan: plan, plain: cluster.newTenant(t, name+"-plain"), checked: cluster.newTenant(t, name+"-checked")}
	t.Log(w.plan)
	// A job that is too large may hold up others until its timeout.
	config := fleetv1alpha1.CapacityCheckConfigSpec{Timeout: of(5 * time.Second), BackoffBase: of(5 * time.Second), BackoffMax: of(10 * time.Second)}
	if w.plan.collects {
		config.CollectAfter = of(time.Second)
	}
	w.addQueues(w.plain, options(w.plain))
	w.queues = w.addQueues(w.checked, append(options(w.checked), w.checked.newCheck(config)))
	if w.plan.follows {
		w.checked.followStock(w.queues...)
	}
	for _, side := range w.sides() {
		side.addVolume(spotZone)
		side.addVolume(demandZone)
	}
	return w
}

// addQueues returns the names of the queues.
func (w *twins) addQueues(side *tenant, last []queueOption) []string {
	options := []queueOption{quotaOfNodes(w.plan.quota)}
	if w.plan.strict {
		options = append(options, strictFIFO)
	}
	if w.plan.preempts {
		options = append(options, preempting)
	}
	if !w.plan.cohort {
		side.addQueue("queue", append(options, last...)...)
		return []string{"queue"}
	}
	options = append(options, side.inCohort, func(cq *kueue.ClusterQueueSpec, _ *kueue.ResourceFlavorSpec) {
		cq.ResourceGroups[0].Flavors[0].Resources[0].NominalQuota.Set(int64(w.plan.quota) * gpusPerNode / 2)
	})
	if w.plan.preempts {
		options = append(options, reclaiming(kueue.PreemptionPolicyLowerPriority))
	}
	options = slices.Concat(options, last)
	if !w.plan.lends {
		side.addQueue("queue", options...)
		side.addQueue("other", options...)
		return []string{"queue", "other"}
	}
	side.addQueue("queue", append(options, quotaOfNodes(0))...)
	side.addQueue("other", append(options, quotaOfNodes(0))...)
	side.addQueue("lender", append(options, quotaOfNodes(w.plan.quota))...)
	return []string{"queue", "other", "lender"}
}

func (w *twins) sides() []*tenant { return []*tenant{w.plain, w.checked} }

func (w *twins) playInTurn(round twinRound) {
	w.setStock(w.plan.stock)
	for _, j := range round.residents {
		w.submit(j)
		w.expectRunning("after its creation", j)
	}
	w.setStock(round.stockAfterLoss)
	w.loseNodeIn(round.lossZone)
	w.expectRunning("after the loss of a node", round.residents...)
	w.submit(round.urgent)
	if w.plan.urgentRunsAtOnce(round) {
		w.expectRunning("before any job ends", round.urgent)
	}
}

// playBurst does not wait for the side without the check, where jobs with a part of their pods may block each other forever. It waits until
// all jobs that could run there have run with the check. If they do not, it fails only for those that have really run without it.
// It returns the jobs that have run with the check.
func (w *twins) playBurst(earlier, burst []twinJob, fits func(twinJob) bool) sets.Set[string] {
	for _, j := range burst {
		w.submit(j)
	}
	all := slices.Concat(earlier, burst)
	possible := sets.New[string]()
	for _, j := range all {
		if fits(j) {
			possible.Insert(j.name)
		}
	}
	for _, side := range w.sides() {
		side.await("all jobs are queued", func(s tenantState) bool {
			return !slices.ContainsFunc(all, func(j twinJob) bool { return len(j.workloadsIn(s)) == 0 })
		})
	}

	ran := map[*tenant]sets.Set[string]{w.plain: {}, w.checked: {}}
	podsHaveEnded := false
	for !ran[w.checked].IsSuperset(possible) {
		if w.endNextJobs(all, ran) {
			continue
		}
		s := w.checked.state()
		if stuck := w.admittedWithoutPods(s, all, ran[w.checked]); len(stuck) > 0 {
			w.t.Fatalf("the check has admitted %v, whose pods do not start:%s", stuck, s)
		}
		if w.plan.collects && !podsHaveEnded {
			podsHaveEnded = true
			w.endPodsOfDeployments(s, all)
			continue
		}
		w.t.Logf("%v fit in the stock, but do not start with the check:%s", sets.List(possible.Difference(ran[w.checked])), s)
		break
	}
	if stranded := ran[w.plain].Difference(ran[w.checked]); stranded.Len() > 0 {
		w.t.Fatalf("%v have run only without the check", sets.List(stranded))
	}
	w.t.Logf("of %d jobs, %d have run without the check and %d with it", len(all), ran[w.plain].Len(), ran[w.checked].Len())

	for _, side := range w.sides() {
		for _, j := range all {
			if !ran[side].Has(j.name) {
				j.endIn(side)
			}
		}
	}
	w.endJobs()
	return ran[w.checked]
}

// endPodsOfDeployments ends their running pods on the side with the check. A gang may collect the node that a Deployment's last pod needs, and
// wait for the nodes of its other pods. The test ends a job only when all its pods run, so these would otherwise run for ever.
func (w *twins) endPodsOfDeployments(s tenantState, all []twinJob) {
	for _, j := range all {
		if j.kind != queuedDeployment {
			continue
		}
		for _, pod := range s.running(j.name) {
			w.checked.kubectl("delete", "pod", pod.Name, "--wait=false", "--ignore-not-found")
		}
	}
}

// endNextJobs waits until more jobs run on any side, ends them there, and adds them to ran. It reports whether there were any.
func (w *twins) endNextJobs(all []twinJob, ran map[*tenant]sets.Set[string]) bool {
	ctx, cancel := context.WithTimeout(w.t.Context(), waitTimeout)
	defer cancel()
	_, ok := poll(ctx, func(context.Context) (bool, string) {
		ended := false
		for _, side := range w.sides() {
			s := side.state()
			if side == w.checked && len(w.admittedWithoutPods(s, all, ran[side])) > 0 {
				continue
			}
			for _, j := range all {
				if j.runsIn(s) && !ran[side].Has(j.name) {
					j.endIn(side)
					ran[side].Insert(j.name)
					ended = true
				}
			}
		}
		return ended, ""
	})
	return ok
}

// admittedWithoutPods returns the jobs that have not ended, and of which fewer pods run than their admissions stand for. It returns
// none if the plan lets pods preempt others.
func (w *twins) admittedWithoutPods(s tenantState, all []twinJob, ended sets.Set[string]) (names []string) {
	for _, j := range all {
		if w.plan.startsAdmitted && !ended.Has(j.name) && len(s.running(j.name)) < j.admittedPods(s) {
			names = append(names, j.name)
		}
	}
	return names
}

// endJobs ends these Jobs on both sides, and waits until no job is left.
func (w *twins) endJobs(names ...string) {
	for _, side := range w.sides() {
		for _, name := range names {
			side.endJob(name)
		}
	}
	for _, side := range w.sides() {
		side.endJobs(nil)
	}
}

func (w *twins) expectRunning(when string, jobs ...twinJob) {
	w.t.Helper()
	for _, j := range jobs {
		w.plain.await(fmt.Sprintf("%s runs %s, as the plan assumes", j.name, when), j.runsIn)
		w.checked.await(fmt.Sprintf("%s runs %s, as it does without the check", j.name, when), j.runsIn)
	}
}

func (w *twins) setStock(stock stocks) {
	if maps.Equal(stock, w.stock) {
		return
	}
	w.stock = stock
	forHeads := gpuOffering("cpu", 1, stocks{spotZone: 100, demandZone: 100})
	forHeads.Allocatable = map[string]string{"cpu": "16", "memory": "64Gi"}
	for _, side := range w.sides() {
		side.offer(gpuOffering("spot", 10, stocks{spotZone: stock[spotZone]}), gpuOffering("demand", 30, stocks{demandZone: stock[demandZone]}), forHeads)
	}
	if w.plan.follows {
		for _, name := range w.queues {
			w.plain.changeQueue(name, w.writeStock)
		}
	}
}

// writeStock gives a queue its part of the stock as its quota.
func (w *twins) writeStock(cq *kueue.ClusterQueueSpec) {
	for _, flavor := range cq.ResourceGroups[0].Flavors {
		nodes, ofZone := w.stock[strings.TrimPrefix(string(flavor.Name), w.plain.ns+"-")]
		if !ofZone {
			nodes = w.stock.total()
		}
		flavor.Resources[0].NominalQuota.Set(int64(nodes) * gpusPerNode / int64(len(w.queues)))
	}
}

// loseNodeIn takes the node with the most pods from each side that has nodes in the zone.
func (w *twins) loseNodeIn(zone string) {
	for _, side := range w.sides() {
		s := side.state()
		pods := hostsOf(s.pods)
		names := slices.DeleteFunc(slices.Sorted(maps.Keys(s.nodes)), func(name string) bool {
			return s.nodes[name].Labels[corev1.LabelTopologyZone] != zone
		})
		if len(names) > 0 {
			side.loseNode(slices.MaxFunc(names, func(a, b string) int { return cmp.Compare(pods[a], pods[b]) }))
		}
	}
}

func (w *twins) submit(j twinJob) {
	options := []jobOption{podsNeed(j.gpus, "nvidia.com/gpu"), backoffPerIndex}
	switch j.priority {
	case podPriority:
		options = append(options, urgentPods)
	case workloadPriority:
		options = append(options, urgentWorkload)
	}
	if j.inOtherQueue {
		options = append(options, inQueue("other"))
	}
	if j.volumeZone != "" {
		options = append(options, volumeIn(j.volumeZone))
	}
	for _, side := range w.sides() {
		options := options
		if j.ofKubeScheduler && side == w.checked {
			options = append(slices.Clip(options), withoutScheduler)
		}
		j.createIn(side, options)
	}
}

// backoffPerIndex makes the Job controller keep a deleted pod until it replaces it, and count the back-off from the end of that pod.
func backoffPerIndex(j *batchv1.Job) {
	j.Spec.CompletionMode = new(batchv1.IndexedCompletion)
	j.Spec.BackoffLimitPerIndex = new(int32(100))
}

// skipJobBackoffs reports that deleted pods have failed, as a kubelet does, but an hour ago. So Jobs with backoffPerIndex replace them at
// once. They would otherwise wait for minutes after a few preemptions.
func skipJobBackoffs(t *testing.T) {
	fail := func(_, object any) {
		pod := object.(*corev1.Pod)
		if pod.DeletionTimestamp == nil || len(pod.Finalizers) == 0 || pod.Status.Phase == corev1.PodFailed {
			return
		}
		failed := pod.DeepCopy()
		failed.Status.Phase = corev1.PodFailed
		failed.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: pod.Spec.Containers[0].Name, State: corev1.ContainerState{
			Terminated: &corev1.ContainerStateTerminated{ExitCode: 137, FinishedAt: metav1.NewTime(time.Now().Add(-time.Hour))},
		}}}
		err := env.client.Status().Patch(t.Context(), failed, client.MergeFrom(pod))
		if client.IgnoreNotFound(err) != nil && t.Context().Err() == nil {
			t.Errorf("ending pod %s: %v", pod.Name, err)
		}
	}
	follow(t, cache.Options{Scheme: env.client.Scheme()}, toolscache.ResourceEventHandlerFuncs{UpdateFunc: fail}, &corev1.Pod{})
}
