package provisioning

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/capacity/conditions"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/expectations"
	"github.com/drover-sh/drover/internal/kueue/flavors"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
	"github.com/drover-sh/drover/internal/kueue/podsets"
)

// +kubebuilder:rbac:groups=autoscaling.x-k8s.io,resources=provisioningrequests,verbs=list;watch
// +kubebuilder:rbac:groups=autoscaling.x-k8s.io,resources=provisioningrequests/status,verbs=patch
// +kubebuilder:rbac:groups=fleet.lucy.sh,resources=capacityrequests,verbs=list;watch;create;patch;delete
// +kubebuilder:rbac:groups=kueue.x-k8s.io,resources=workloads;clusterqueues,verbs=list;watch
// +kubebuilder:rbac:groups="",resources=nodes;pods,verbs=list;watch
// +kubebuilder:rbac:groups=apps,resources=daemonsets,verbs=list;watch
// +kubebuilder:rbac:groups="",resources=podtemplates,verbs=get
// +kubebuilder:rbac:groups=scheduling.k8s.io,resources=priorityclasses,verbs=get
// +kubebuilder:rbac:groups=events.k8s.io,resources=events,verbs=create;patch
// +kubebuilder:rbac:groups=fleet.lucy.sh,namespace=fleet-system,resources=upcomingnodes;availablecapacities,verbs=list;watch

// Class reads and writes the ProvisioningRequests of our class. A pass decides about the requests of Kueue's workloads in the order of the
// admission check. The others follow by age. It is not safe for concurrent use.
type Class struct {
	// Client reads from the manager's cache. Live reads pod templates and priority classes, as these are needed only once for each booking.
	Client client.Client
	Live   client.Reader
	// Defaults are the terms of requests that have no parameters for them.
	Defaults Terms
	Clock    clock.PassiveClock
	Recorder events.EventRecorder

	written expectations.Written[*autoscalingv1.ProvisioningRequest]
	// unused has the templates that the last pass has read and not used, by request. It spares a withheld request a read in each pass.
	unused map[types.UID][]corev1.PodTemplateSpec
}

// EventSource is the reporting controller of the Events about ProvisioningRequests.
const EventSource = "kueue-provisioning"

// entry is a ProvisioningRequest with what it has booked.
type entry struct {
	pr *autoscalingv1.ProvisioningRequest
	// workload owns the request; nil: none does.
	workload *kueue.Workload
	booking.OfRequest
	// keepsQuota is why the workload, which is not admitted yet, must not lose its quota; empty if it may.
	keepsQuota string
	// retries is set by Begin. The pass carries out the back-off.
	retries booking.Retries

	// observed and templates are read before the pass decides about the request, and decided has the result. After an error nothing is written.
	observed  *Observation
	templates templates
	decided   *Decision
	err       error
}

// Reset removes all state when another member takes over or this one does: the cache is up to date by then, and the other
// member may have written.
func (c *Class) Reset() {
	clear(c.written)
	c.unused = nil
	activeBookings.Set(0)
	ownedPods.Set(0)
}

// HasOpenRequests reports whether a request may still need a decision. Only then do pods and upcoming nodes have to be watched for the class.
func (c *Class) HasOpenRequests(ctx context.Context) (bool, error) {
	var list autoscalingv1.ProvisioningRequestList
	if err := booking.List(ctx, c.Client, []client.ObjectList{&list}); err != nil {
		return false, err
	}
	for i := range list.Items {
		pr := &list.Items[i]
		// After a timeout, Kueue lets the workload keep its quota, and the pass may move it to another flavor.
		mayMove := timedOut(pr) && ofKueue(pr)
		if IsOfClass(pr) && (!ended(pr.Status.Conditions) || mayMove) {
			return true, nil
		}
	}
	return false, nil
}

// Begin reads the requests for a pass.
func (c *Class) Begin(ctx context.Context, cluster *booking.Cluster) (booking.Class, error) {
	p, err := c.read(ctx, cluster)
	if err != nil {
		return nil, err
	}
	c.readRetries(ctx, p.entries)
	for _, e := range p.entries {
		if e.waitsInFlavor() {
			e.observed, e.err = c.observe(ctx, p, e)
		}
	}
	return p, nil
}

// read returns the requests of the class that are not completed, still reserve room or have timed out, the oldest first.
func (c *Class) read(ctx context.Context, cluster *booking.Cluster) (*pass, error) {
	var list autoscalingv1.ProvisioningRequestList
	if err := booking.List(ctx, c.Client, []client.ObjectList{&list}); err != nil {
		return nil, err
	}
	if c.written == nil {
		c.written = expectations.Written[*autoscalingv1.ProvisioningRequest]{}
	}
	p := &pass{Cluster: cluster, class: c, byRequest: map[*autoscalingv1.ProvisioningRequest]*entry{}}
	pods := consumersOf(cluster.Pods)
	seen := map[types.UID]bool{}
	jobs := booking.ElasticJobs(ctx, c.Client, cluster)
	for i := range list.Items {
		pr := c.written.Newest(&list.Items[i])
		seen[pr.UID] = true
		done := ended(pr.Status.Conditions) && len(cluster.Requests[booking.KeyOf("", pr.UID)]) == 0
		if !IsOfClass(pr) || pr.DeletionTimestamp != nil || (done && !timedOut(pr)) {
			continue
		}
		wl, err := c.workloadOf(ctx, pr)
		if err != nil {
			return nil, err
		}
		p.add(newEntry(cluster, jobs, pr, wl, pods.of(pr, wl)))
	}
	c.written.Keep(seen)
	slices.SortStableFunc(p.entries, func(a, b *entry) int { return a.pr.CreationTimestamp.Compare(b.pr.CreationTimestamp.Time) })
	return p, nil
}

// newEntry returns a request with its booking. wl is the workload that owns it; nil: none.
func newEntry(cluster *booking.Cluster, jobs *podsets.Elastic, pr *autoscalingv1.ProvisioningRequest, wl *kueue.Workload, pods []*corev1.Pod) *entry {
	e := &entry{pr: pr, workload: wl}
	var started map[string]int32
	if e.awaitsAdmission() {
		started = jobs.Started(wl)
	}
	if len(started) > 0 {
		e.keepsQuota = "the job's other pods run" // Kueue would delete them
	} else if e.awaitsAdmission() && podsets.IsPartialGroup(wl, cluster.PodByUID) {
		e.keepsQuota = "the group has lost pods"
	}
	if meta.IsStatusConditionTrue(pr.Status.Conditions, autoscalingv1.Provisioned) {
		e.OfRequest = booking.ForRequest(cluster, pr, pods).WithRulesOf(cluster, wl) // it consists of the CapacityRequests that exist
	} else {
		e.OfRequest = booking.ForWorkload(cluster, pr, pods, wl, started)
	}
	return e
}

// isOfEarlierRequest reports whether the pod belongs to an earlier request with the same name. The pod may be older than its request,
// as Kueue gates pods without a controller until they are admitted. But it belongs to an earlier one if it had its node
// before this request, or if this request is not Provisioned yet.
func isOfEarlierRequest(pod *corev1.Pod, pr *autoscalingv1.ProvisioningRequest) bool {
	if !pod.CreationTimestamp.Before(&pr.CreationTimestamp) {
		return false
	}
	if !meta.IsStatusConditionTrue(pr.Status.Conditions, autoscalingv1.Provisioned) {
		return true
	}
	scheduled := conditions.OfPod(pod, corev1.PodScheduled)
	return scheduled != nil && scheduled.Status == corev1.ConditionTrue && scheduled.LastTransitionTime.Before(&pr.CreationTimestamp)
}

// observe hands over CapacityRequests to new pods, and returns the input for Decide that does not depend on the other workloads of the pass.
func (c *Class) observe(ctx context.Context, p *pass, e *entry) (o *Observation, err error) {
	o = &Observation{
		Now: c.Clock.Now(), Created: e.pr.CreationTimestamp.Time, Conditions: e.pr.Status.Conditions, Total: int32(len(e.Names())),
		ofKueue: ofKueue(e.pr), keepsQuota: e.keepsQuota,
		variant: e.workload != nil && flavors.Parent(e.workload) != nil, unconsumable: isAdmittedVariant(e.workload),
		retries: retriesText(e.retries), awaitsAdmission: e.awaitsAdmission(), lastAttempt: e.awaitsAdmission() && e.retries.EndsInBackoff(),
	}
	if o.Terms, err = termsOf(e.pr, c.Defaults); err != nil {
		o.Invalid = err.Error()
	} else if what := e.TooMany(); what != "" {
		o.Invalid = "spec.podSets: " + what
	}
	if !ended(e.pr.Status.Conditions) {
		if err := e.TransferToPods(ctx, c.Client); err != nil {
			return o, err
		}
	}
	o.Owned, o.HandedOver, o.Acknowledged = e.Count()
	switch {
	case ended(e.pr.Status.Conditions), o.Invalid != "":
		return o, nil
	case meta.IsStatusConditionTrue(o.Conditions, autoscalingv1.Provisioned):
		o.Vanished = p.vanished(e)
		return o, nil
	}
	o.Quota, o.NoQuota = e.quota()
	// Once all CapacityRequests are written, these are used instead, so that templates may be changed or deleted.
	if !o.NoQuota && (o.Owned+o.HandedOver != o.Total || p.outdated(e, false)) {
		e.templates = c.templatesOf(ctx, e.pr)
	}
	return o, nil
}

func (c *Class) act(ctx context.Context, cluster *booking.Cluster, e *entry, o Observation, d Decision) error {
	if d.Write {
		if err := e.Write(ctx, c.Client); err != nil {
			return err
		}
	}
	if err := c.setStatus(ctx, e.pr, d, o); err != nil {
		return err
	}
	if d.Release {
		return booking.Withdraw(ctx, c.Client, cluster, booking.KeyOf("", e.pr.UID))
	}
	return nil
}

// ReservedRoom returns the room that Provisioned requests have reserved. It reads only the cache.
func (c *Class) ReservedRoom(ctx context.Context, cluster *booking.Cluster) ([]nodefit.ReservedRoom, error) {
	p, err := c.read(ctx, cluster)
	if err != nil {
		return nil, err
	}
	return p.reservedRooms(nil), nil
}

// ofKueue reports whether a Workload is the owner of the request.
func ofKueue(pr *autoscalingv1.ProvisioningRequest) bool {
	owner := metav1.GetControllerOfNoCopy(pr)
	return owner != nil && owner.Kind == "Workload" && strings.HasPrefix(owner.APIVersion, kueue.SchemeGroupVersion.Group+"/")
}

// workloadOf returns the workload that owns the request; nil if none does. It must not be changed.
func (c *Class) workloadOf(ctx context.Context, pr *autoscalingv1.ProvisioningRequest) (*kueue.Workload, error) {
	if !ofKueue(pr) {
		return nil, nil
	}
	owner := metav1.GetControllerOfNoCopy(pr)
	var wl kueue.Workload
	err := c.Client.Get(ctx, types.NamespacedName{Namespace: pr.Namespace, Name: owner.Name}, &wl, client.UnsafeDisableDeepCopy)
	if apierrors.IsNotFound(err) || (err == nil && wl.UID != owner.UID) {
		return nil, nil // the cache is behind, or the request will be deleted with it
	}
	if err != nil {
		return nil, fmt.Errorf("reading the workload of %s/%s: %w", pr.Namespace, pr.Name, err)
	}
	return &wl, nil
}

// quota returns when the request's workload got its quota, and whether it has none. A workload that is not in the cache has none: the pass has
// not seen it, so its request could take what is reserved for others.
func (e *entry) quota() (since time.Time, none bool) {
	if e.workload == nil || !hasQuota(e.workload) {
		return since, ofKueue(e.pr)
	}
	return meta.FindStatusCondition(e.workload.Status.Conditions, kueue.WorkloadQuotaReserved).LastTransitionTime.Time, false
}

// hasQuota reports whether the workload may request capacity.
func hasQuota(wl *kueue.Workload) bool {
	return meta.IsStatusConditionTrue(wl.Status.Conditions, kueue.WorkloadQuotaReserved) &&
		!meta.IsStatusConditionTrue(wl.Status.Conditions, kueue.WorkloadEvicted)
}

func (c *Class) setStatus(ctx context.Context, pr *autoscalingv1.ProvisioningRequest, d Decision, o Observation) error {
	now := pr.DeepCopy()
	var became []metav1.Condition
	for _, cond := range d.Conditions {
		cond.ObservedGeneration = pr.Generation
		cond.LastTransitionTime = metav1.NewTime(o.Now)
		if cond.Status == metav1.ConditionTrue && !meta.IsStatusConditionTrue(pr.Status.Conditions, cond.Type) {
			became = append(became, cond)
		}
		meta.SetStatusCondition(&now.Status.Conditions, cond)
	}
	if d.Book {
		now.Status.ProvisioningClassDetails = detailsOf(o.Placement)
	}
	if equality.Semantic.DeepEqual(pr.Status, now.Status) {
		return nil
	}
	if err := c.Client.Status().Patch(ctx, now, expectations.ChangeOf(pr)); err != nil {
		return fmt.Errorf("writing the status of ProvisioningRequest %s/%s: %w", pr.Namespace, pr.Name, err)
	}
	c.written.Add(pr, now)
	if d.Book {
		waitSeconds.Observe(o.Now.Sub(o.Created).Seconds())
	}
	for _, cond := range became {
		conditionsSet.WithLabelValues(cond.Type, cond.Reason).Inc()
		kind := corev1.EventTypeNormal
		if cond.Type == autoscalingv1.Failed || cond.Type == autoscalingv1.CapacityRevoked {
			kind = corev1.EventTypeWarning
		}
		c.Recorder.Eventf(pr, nil, kind, cond.Reason, "Provision", "%s", cond.Message)
	}
	return nil
}

const (
	// DetailNodes is the key of status.provisioningClassDetails with the nodes of the booking. If there are too many for one
	// value, they continue in keys with this prefix.
	DetailNodes = "nodes"
	// DetailDomain is the value of the topology key that the pods share, so that Kueue's podSetUpdates can select it.
	DetailDomain = "domain"

	// The API allows 64 details of 32,768 characters.
	maxDetails = 60
	maxDetail  = 32768
)

func detailsOf(p nodefit.Placement) map[string]autoscalingv1.Detail {
	details := map[string]autoscalingv1.Detail{}
	if p.Domain != "" {
		details[DetailDomain] = autoscalingv1.Detail(p.Domain)
	}
	longest := 0
	for _, name := range p.Nodes {
		longest = max(longest, len(name))
	}
	key := DetailNodes
	inOne := maxDetail / (longest + 1)
	for nodes := range slices.Chunk(p.Nodes[:min(len(p.Nodes), maxDetails*inOne)], inOne) {
		details[key] = autoscalingv1.Detail(strings.Join(nodes, ","))
		key = fmt.Sprintf("%s-%d", DetailNodes, len(details))
	}
	return details
}

// bookedNodes is the inverse of detailsOf.
func bookedNodes(details map[string]autoscalingv1.Detail) []string {
	var nodes []string
	for key, value := range details {
		if strings.HasPrefix(key, DetailNodes) {
			nodes = append(nodes, strings.Split(string(value), ",")...)
		}
	}
	slices.Sort(nodes)
	return nodes
}
