package karpenter

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepool"
	"github.com/drover-sh/drover/internal/providers/objects"
)

const (
	kindNodePool = "NodePool"
	// handover is the time for the side that gives up a NodePool to notice it. Karpenter finishes the launches that it is planning, and
	// the manager reports the demand without the NodePool's pods.
	handover = 5 * time.Second
	// stuckAfter is how long a NodeClaim counts as starting. Karpenter waits forever for one that has registered and does not initialize.
	stuckAfter         = 15 * time.Minute
	annotationPoolHash = "karpenter.sh/nodepool-hash"
	// callTimeout bounds a call to the API server or to Karpenter.
	callTimeout = 15 * time.Second
)

// poolOf returns the NodePool of a NodeClaim; empty if it has none. The label alone does not tell, as some cloud providers always set it.
func poolOf(claim *unstructured.Unstructured) string {
	if annotation(claim, annotationPoolHash) != "" ||
		slices.ContainsFunc(items(claim.Object, "metadata", "ownerReferences"), func(owner map[string]any) bool { return owner["kind"] == kindNodePool }) {
		return label(claim, labelNodePool)
	}
	return ""
}

// members moves the NodeClaims and Nodes of NodePools between Karpenter and Drover. The pods on a marked Node count as demand, so the
// autoscaler would launch another machine for them if it did not have the Node's. That is why a NodeClaim is marked first and unmarked last.
type members struct {
	*claims
	// leaving has, for each NodeClaim that is given back, since when its Node is unmarked.
	leaving map[string]time.Time
}

func newMembers(k *claims) *members { return &members{claims: k} }

// move is where the members of a NodePool go.
type move int

const (
	nowhere move = iota
	toKarpenter
	toDrover
	// toDroverOnceStarted is for a fallback. The plans lack the pods for which Karpenter launches, so a starting machine would be surplus.
	toDroverOnceStarted
)

// step makes the next change for each NodeClaim of the NodePools in moves, and reports whether none is needed any more.
func (m *members) step(ctx context.Context, moves map[string]move, allClaims, allNodes byName) (done bool, err error) {
	var writes errgroup.Group
	writes.SetLimit(16)
	done = true
	now := m.clock.Now()
	leaving := map[string]time.Time{}
	write := func(resource schema.GroupVersionResource, object *unstructured.Unstructured, change func(*unstructured.Unstructured) error) {
		done = false
		writes.Go(func() error { return patch(ctx, m.client, resource, object, change) })
	}
	for name, claim := range allClaims {
		to := moves[poolOf(claim)]
		take := to != toKarpenter
		node := allNodes[text(claim.Object, "status", "nodeName")]
		switch {
		case to == nowhere || claim.GetDeletionTimestamp() != nil:
		case to == toDroverOnceStarted && !marked(claim) && !initialized(claim):
		case take && !marked(claim):
			if m.Status(claim).Launched { // before that, it has no instance type
				write(nodeClaims, claim, m.adopt)
			}
		case take:
			if node != nil && (!marked(node) || annotation(node, eviction.AnnotationDoNotDisrupt) != "true") {
				write(nodes, node, func(node *unstructured.Unstructured) error { mark(node); return nil })
			}
		case node != nil && marked(node):
			write(nodes, node, unmarkNode)
		case marked(claim):
			leaving[name] = m.leaving[name]
			if leaving[name].IsZero() {
				leaving[name] = now
			}
			if now.Sub(leaving[name]) >= handover {
				write(nodeClaims, claim, unmark)
			}
		}
	}
	m.leaving = leaving
	return done && len(leaving) == 0, writes.Wait()
}

// adopt marks a NodeClaim of Karpenter, and gives it the request that would have launched it.
func (m *members) adopt(claim *unstructured.Unstructured) error {
	mark(claim)
	labels := claim.GetLabels()
	instance := provider.Instance{Request: provider.Request{Ref: provider.Ref{ID: claim.GetName(), Cluster: m.config.Cluster},
		Domain: labels[corev1.LabelTopologyZone], Labels: labels, RequestedAt: claim.GetCreationTimestamp().Time}}
	m.current.Load().takeOn(poolOf(claim), claim, &instance)
	if instance.Offering == "" { // the NodePool no longer allows its type
		instance.Offering = nodepool.Name(poolOf(claim), labels[corev1.LabelInstanceTypeStable])
	}
	// The manager waits for the devices in a request, and a Node need not advertise those that no pod has asked for.
	instance.Allocatable = amounts(claim.Object, "status", "allocatable")
	requested := amounts(claim.Object, "spec", "resources", "requests")
	maps.DeleteFunc(instance.Allocatable, func(name corev1.ResourceName, _ int64) bool {
		return strings.Contains(string(name), "/") && requested[name] == 0
	})
	for _, t := range items(claim.Object, "spec", "taints") {
		instance.Taints = append(instance.Taints, corev1.Taint{Key: text(t, "key"), Value: text(t, "value"), Effect: corev1.TaintEffect(text(t, "effect"))})
	}
	data, err := json.Marshal(instance.Request)
	claim.SetAnnotations(with(claim.GetAnnotations(), objects.AnnotationRequest, string(data)))
	return err
}

func initialized(claim *unstructured.Unstructured) bool {
	return condition(claim, "Initialized").Status == metav1.ConditionTrue
}

// census describes the NodeClaims of a NodePool.
type census struct {
	// starting: one is not initialized yet, so its pods are still pending. unadopted: one is still Karpenter's.
	starting, unadopted bool
	// reserved counts them by reservation.
	reserved map[string]int32
	// drifted are the Nodes of those that wait for their replacement.
	drifted  []string
	strategy strategy
}

func countClaims(all byName, now time.Time) map[string]census {
	out := map[string]census{}
	for _, claim := range all {
		pool := poolOf(claim)
		c := out[pool]
		if claim.GetDeletionTimestamp() == nil {
			c.starting = c.starting || (!initialized(claim) && now.Sub(claim.GetCreationTimestamp().Time) < stuckAfter)
			c.unadopted = c.unadopted || !marked(claim)
			c.strategy = max(c.strategy, strategyOf(claim))
			if node := text(claim.Object, "status", "nodeName"); node != "" && drifted(claim) {
				c.drifted = append(c.drifted, node)
			}
		}
		if id := label(claim, labelReservation); id != "" {
			if c.reserved == nil {
				c.reserved = map[string]int32{}
			}
			c.reserved[id]++
		}
		out[pool] = c
	}
	return out
}
