package karpenter

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/capacity/wellknown"
	"github.com/drover-sh/drover/internal/providers/karpenter/ec2"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepool"
)

// standalone launches the offerings of a file, as NodeClaims without a NodePool.
type standalone struct {
	*claims
	// class is the last version of the node class that was settled; nil if there was none yet.
	class atomic.Pointer[unstructured.Unstructured]
	// unready is why the node class cannot be used now. Only Run changes it.
	unready string
	// ends has Offering.EndsAt by reservation. Only Run changes it.
	ends map[string]time.Time
}

// annotationTemplate has the template in the offerings file with which a NodeClaim was launched on AWS.
const annotationTemplate = "fleet.lucy.sh/template"

// Create implements objects.Kind.
func (k *standalone) Create(ctx context.Context, request provider.Request, meta metav1.ObjectMeta) error {
	meta.Labels = k.ownLabels(request.Labels)
	if k.config.NodeClass.Group == "karpenter.k8s.gcp" {
		meta.Labels[labelNodePool] = "drover" // the cloud provider cannot list instances without it; the NodePool need not exist
	}
	if class := k.class.Load(); class != nil && k.onAWS() {
		meta.Annotations[annotationSecurityGroups] = strings.Join(ids(class, "securityGroups"), ",")
		meta.Annotations[annotationTemplate] = k.current.Load().templates[request.Offering]
	}
	spec := map[string]any{"taints": taints(request.Taints), "startupTaints": taints(k.config.StartupTaints),
		"expireAfter": "Never"} // the autoscaler replaces machines
	if period := k.config.TerminationGracePeriod; period != nil && period.Duration > 0 {
		spec["terminationGracePeriod"] = period.Duration.String()
	}
	return k.create(ctx, request, k.config.NodeClass, meta, spec)
}

func (k *standalone) onAWS() bool { return k.config.NodeClass.Group == groupAWS }

// ownLabels leaves out the labels that the cloud provider adds.
func (k *standalone) ownLabels(labels map[string]string) map[string]string {
	out := map[string]string{}
	maps.Copy(out, labels)
	maps.DeleteFunc(out, func(key, _ string) bool { return nodepool.WellKnown(key, k.config.NodeClass) })
	return out
}

func taints(taints []corev1.Taint) []any {
	out := []any{}
	for _, t := range taints {
		taint := map[string]any{"key": t.Key, "effect": string(t.Effect)}
		if t.Value != "" { // the schema of NodeClaims rejects an empty one
			taint["value"] = t.Value
		}
		out = append(out, taint)
	}
	return out
}

// classDigest matches the part that digest adds to a template.
var classDigest = regexp.MustCompile(` ?\S+-[0-9a-f]{10}$`)

// Describe implements an optional method of objects.Kind.
func (k *standalone) Describe(claim *unstructured.Unstructured, instance *provider.Instance) {
	current := k.current.Load()
	class := k.class.Load()
	if planned := current.byName[instance.Offering]; planned != nil && planned.Interchangeable != "" {
		current.takeOn(planned.Interchangeable, claim, instance)
	}
	if class == nil || !k.onAWS() {
		return
	}
	instance.Outdated = driftOnAWS(claim, class)
	has, known := claim.GetAnnotations()[annotationTemplate]
	if instance.Template != "" { // the earlier form of a NodeClaim, without annotationTemplate
		has = classDigest.ReplaceAllString(instance.Template, "")
		known = true
	}
	if wants, offered := current.templates[instance.Offering]; known && offered && has != wants {
		instance.Outdated = fmt.Sprintf("it was created from the template %q, and the offering now has %q", has, wants)
	}
}

// refresh makes the inventory from the file and the node class. It leaves out invalid offerings, and returns an error for them.
func (k *standalone) refresh() (err error) {
	var offerings []provider.Offering
	templates := map[string]string{}
	ofClass := ""
	if class := k.class.Load(); class != nil && !k.onAWS() { // on AWS, Describe compares each machine
		ofClass = digest(class)
	}
	for i, o := range k.file.Offerings() {
		if pool, has := o.Labels[labelNodePool]; has {
			err = errors.Join(err, fmt.Errorf("offerings[%d].labels[%s]: %q: Karpenter would count and disrupt the nodes as its own; "+
				"remove the label, or take the NodePool over with provider.karpenter.nodePools", i, labelNodePool, pool))
			continue
		}
		templates[o.Name] = o.Template
		o.StockUnknown = true // Karpenter does not report any
		o.OnRequest, o.AlsoUnrequested = ec2.OnRequest(o.Allocatable)
		o.Specialization = ec2.Specialization(&o)
		o.Spot = o.Labels[labelCapacityType] == "spot"
		o.Prepaid = o.Prepaid || wellknown.IsReserved(o.Labels)
		o.EndsAt = cmp.Or(k.ends[o.Labels[labelReservation]], o.EndsAt)
		if o.Spot {
			o.Interchangeable = fmt.Sprint(k.ownLabels(o.Labels), taints(o.Taints), o.Template)
		}
		o.Template = strings.TrimPrefix(o.Template+" "+ofClass, " ")
		if ofClass == "" {
			o.Template = "" // unknown: an incomplete one would differ, and machines would be replaced
		}
		offerings = append(offerings, o)
	}
	next := newInventory(offerings, func(o *provider.Offering) string { return o.Interchangeable })
	next.templates = templates
	next.unready = map[string]string{k.config.NodeClass.Name: k.unready}
	k.current.Store(next)
	return err
}

// Run implements objects.Kind. It watches the offerings file and the node class.
func (k *standalone) Run(ctx context.Context, changed func()) {
	var running sync.WaitGroup
	defer running.Wait()
	w := newWatches(k.claims, &running)
	var fileChanged atomic.Bool
	running.Go(func() { k.file.Run(ctx, func() { fileChanged.Store(true); w.wake() }) })
	w.loop(ctx, func() error {
		class, err := w.class(ctx, k.config.NodeClass)
		if classChanged := class != nil && k.setClass(class); fileChanged.Swap(false) || classChanged {
			err = errors.Join(err, k.refresh())
			changed()
		}
		if k.onAWS() {
			err = errors.Join(err, k.removePoolLabels(ctx, w))
		}
		return err
	})
}

// removePoolLabels removes the empty label for the NodePool that AWS's provider adds at the launch. While a NodeClaim has it, Karpenter's cost
// tracking looks for that NodePool, and logs errors.
func (k *standalone) removePoolLabels(ctx context.Context, w *watches) error {
	all, err := w.list(ctx, nodeClaims)
	for _, claim := range all {
		if pool, has := claim.GetLabels()[labelNodePool]; has && pool == "" && marked(claim) && k.Status(claim).Launched {
			err = patch(ctx, k.client, nodeClaims, claim, func(claim *unstructured.Unstructured) error {
				unstructured.RemoveNestedField(claim.Object, "metadata", "labels", labelNodePool)
				return nil
			})
			if err != nil {
				break
			}
		}
	}
	return err
}

// setClass stores the node class, and reports whether it has changed in a way that matters.
func (k *standalone) setClass(class *unstructured.Unstructured) (changed bool) {
	changed = k.unready != whyUnready(class)
	k.unready = whyUnready(class)
	if ends := ec2.Ends(class); !maps.Equal(ends, k.ends) {
		k.ends = ends
		changed = true
	}
	if !settled(class) {
		return changed
	}
	last := k.class.Swap(class)
	return changed || last == nil || digest(last) != digest(class)
}
