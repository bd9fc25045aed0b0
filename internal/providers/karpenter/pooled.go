package karpenter

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepool"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepoollease"
)

// pooled launches the offerings of NodePools. Its NodeClaims are like Karpenter's own, so Karpenter reports their drift, lets them expire,
// and can continue with them when it gets the NodePool back.
type pooled struct {
	*claims
	// pools has all NodePools by name, as the inventory was made from them.
	pools atomic.Pointer[map[string]poolView]
	// nodes are the Nodes of the last pass.
	nodes atomic.Pointer[byName]
	// narrow has, by NodePool, how its last NodeClaim has missed minValues. It is empty if that has not.
	narrow    sync.Map
	heartbeat heartbeat
	outcomes  outcomes
	status    nodepoollease.Status
}

type poolView struct {
	object *unstructured.Unstructured
	parsed *nodepool.Pool
	taken  bool
}

func (k *pooled) pool(name string) (view poolView) {
	if all := k.pools.Load(); all != nil {
		view = (*all)[name]
	}
	return view
}

// Run implements objects.Kind. It follows NodePools, node classes and prices.
func (k *pooled) Run(ctx context.Context, changed func()) {
	var running sync.WaitGroup
	defer running.Wait()
	w := newWatches(k.claims, &running)
	p := &prices{claims: k.claims}
	t := &takeover{kind: k, watches: w, changed: changed, pools: map[string]*poolState{}, members: newMembers(k.claims),
		types: &instanceTypes{watches: w, prices: p, retries: true}, keptTypes: &instanceTypes{watches: w, prices: p},
		notices: &notices{claims: k.claims}, overlays: &overlays{watches: w}}
	running.Go(func() { p.run(ctx, w.wake) })
	if k.file != nil {
		running.Go(func() { k.file.Run(ctx, w.wake) })
	}
	w.loop(ctx, func() error { return t.pass(ctx) })
}

func (k *pooled) offersUnreserved(pool string) bool {
	return slices.ContainsFunc(k.current.Load().byFamily[pool], func(o *provider.Offering) bool { return !o.Prepaid })
}

// Create implements objects.Kind.
func (k *pooled) Create(ctx context.Context, request provider.Request, meta metav1.ObjectMeta) error {
	name := request.Labels[labelNodePool]
	pool := k.pool(name)
	offering := k.current.Load().byName[request.Offering]
	if !pool.taken || offering == nil {
		return apierrors.NewBadRequest(fmt.Sprintf("NodePool %q is not taken over, or no longer offers %s", name, request.Offering))
	}
	// Karpenter may report drift before a pass has read the change. A replacement from the previous template would drift, too.
	latest, err := k.client.Resource(nodePools).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		k.outcomes.add(name, outcome{refusal: err.Error()})
		return fmt.Errorf("reading NodePool %s: %w", name, err)
	}
	if latest.GetGeneration() != pool.object.GetGeneration() {
		return fmt.Errorf("the last change of NodePool %s is not processed yet", name)
	}
	pool.object = latest // Karpenter may have written its hash since
	spec := pool.fromTemplate(request, &meta)
	k.narrow.Store(name, missedMinValues(offering, request.Alternatives, k.current.Load()))
	usedByFleet := k.fleet != nil && k.fleet.inUse(request.Labels[labelReservation])
	k.outcomes.attempts.Store(request.ID, attempt{pool: name, reserved: usedByFleet || (offering.Prepaid && k.offersUnreserved(name))})
	err = k.create(ctx, request, pool.parsed.Class, meta, spec)
	if err != nil && !apierrors.IsAlreadyExists(err) { // an error that is retried causes no event
		k.outcomes.add(name, outcome{refusal: err.Error()})
	}
	return err
}

// fromTemplate returns the spec of a NodeClaim of the NodePool, and completes its metadata.
func (pool poolView) fromTemplate(request provider.Request, meta *metav1.ObjectMeta) map[string]any {
	name := pool.object.GetName()
	template, _, _ := unstructured.NestedMap(pool.object.Object, "spec", "template") // a copy
	spec, _ := template["spec"].(map[string]any)
	for _, r := range items(spec, "requirements") {
		delete(r, "minValues") // the planner has chosen the alternatives by it
	}
	labels, _, _ := unstructured.NestedStringMap(template, "metadata", "labels")
	maps.Copy(meta.Labels, labels)
	for _, key := range pool.parsed.OwnLabels() {
		if value, has := request.Labels[key]; has && labels[key] == "" {
			meta.Labels[key] = value
		}
	}
	meta.Labels[labelNodePool] = name
	annotations, _, _ := unstructured.NestedStringMap(template, "metadata", "annotations")
	maps.Copy(meta.Annotations, annotations)
	for _, key := range []string{annotationPoolHash, annotationPoolHash + "-version"} {
		if value := annotation(pool.object, key); value != "" {
			meta.Annotations[key] = value
		}
	}
	meta.OwnerReferences = []metav1.OwnerReference{{APIVersion: pool.object.GetAPIVersion(), Kind: kindNodePool, Name: name, UID: pool.object.GetUID()}}
	mark(meta)
	return spec
}

// missedMinValues describes the first label for which a launch offers too few values; empty if there is none.
func missedMinValues(planned *provider.Offering, alternatives []string, all *inventory) string {
	for _, key := range slices.Sorted(maps.Keys(planned.MinValues)) {
		values := sets.New(planned.Labels[key])
		for _, name := range alternatives {
			if o := all.byName[name]; o != nil {
				values.Insert(o.Labels[key])
			}
		}
		if least := int(planned.MinValues[key]); values.Delete("").Len() < least {
			return fmt.Sprintf("spec.template.spec.requirements: minValues: %d: a node was launched with fewer values of %s, as too few types suit its pods", least, key)
		}
	}
	return ""
}

// Describe implements an optional method of objects.Kind.
func (k *pooled) Describe(claim *unstructured.Unstructured, instance *provider.Instance) {
	pool := poolOf(claim)
	if !k.pool(pool).taken {
		return
	}
	k.current.Load().takeOn(pool, claim, instance)
	instance.Outdated = outdated(claim, k.clock.Now())
	node := (*k.nodes.Load())[instance.NodeName]
	instance.HasGracePeriod = hasGracePeriod(claim, node)
	instance.NoRepair = noRepair(claim, node)
}

// hasGracePeriod reports whether Karpenter would delete a NodeClaim in spite of protected pods. It does not if the whole Node is protected.
func hasGracePeriod(claim, node *unstructured.Unstructured) bool {
	return drifted(claim) && text(claim.Object, "spec", "terminationGracePeriod") != "" &&
		node != nil && podneeds.DoNotDrainReason(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Annotations: node.GetAnnotations()}}) == ""
}

// outdated returns why a NodeClaim of a NodePool has to be replaced. Karpenter deletes an expired one without regard to budgets, and
// without a replacement that is Ready. So it is outdated in the last tenth of its life, but for at most a day.
func outdated(claim *unstructured.Unstructured, now time.Time) string {
	if c := condition(claim, "Drifted"); c.Status == metav1.ConditionTrue {
		return "it has drifted: " + c.Reason
	}
	life, err := time.ParseDuration(text(claim.Object, "spec", "expireAfter")) // or Never
	if end := claim.GetCreationTimestamp().Add(life); err == nil && end.Sub(now) <= min(life/10, 24*time.Hour) {
		return "it expires at " + end.UTC().Format(time.RFC3339)
	}
	return ""
}

// Releasing implements an optional method of objects.Kind.
func (k *pooled) Releasing(claim *unstructured.Unstructured) bool {
	pool := k.pool(poolOf(claim))
	return pool.object != nil && !pool.taken
}
