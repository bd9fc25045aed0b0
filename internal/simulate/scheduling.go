package simulate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	corev1helpers "k8s.io/component-helpers/scheduling/corev1"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/demand/fromscheduler"
	"github.com/drover-sh/drover/internal/removal/retire"
)

// maxAttempts bounds how often pods are tried at the same virtual time.
const maxAttempts = 10

// schedule tries to place the waiting pods, if the cluster has changed since the last time.
func (c *cluster) schedule(ctx context.Context) error {
	if c.scheduler.planned != nil {
		c.scheduler.planned.Release()
	}
	for attempt := 1; c.retry || (c.scheduler.activated && attempt <= maxAttempts); attempt++ {
		c.retry = false
		c.scheduler.activated = false
		slices.SortStableFunc(c.waiting, func(a, b *pod) int {
			return cmp.Compare(corev1helpers.PodPriority(b.Pod), corev1helpers.PodPriority(a.Pod))
		})
		// Pods of a revision are equal: if one fails, do not try the others, unless they are nominated.
		failed := map[*revision]podneeds.Decision{}
		messages := map[*revision]string{}
		for _, p := range slices.Concat(c.daemons.pending(), c.waiting) {
			if p.chosen != nil || c.scheduler.held(ctx, p.Pod) {
				continue
			}
			if c.scheduler.lacksClaim(ctx, p.Pod) {
				p.why = c.describeMissingClaim(p)
				p.hopeless = true
				continue
			}
			decision, known := failed[p.revision]
			if !known || c.scheduler.nominated.nodes[p.UID] != "" {
				name, statuses, err := c.scheduler.place(ctx, p)
				switch {
				case errors.Is(err, errFilter):
					c.markWaiting(p, corev1.PodReasonSchedulerError, err.Error())
					p.why = err.Error()
					p.hopeless = true
					continue
				case err != nil:
					return fmt.Errorf("scheduling pod %s: %w", p.Name, err)
				case name != "" && c.volumeIsLate(p):
					c.beginProvisioning(ctx, p, c.nodes[name])
					continue
				case name != "":
					c.bind(p, c.nodes[name])
					if c.Pods.Bind.Duration > 0 && p.workload != nil {
						c.pauseAfterBinding()
						return nil
					}
					continue
				case statuses == nil:
					c.retry = attempt < maxAttempts
					continue
				}
				rejections := fromscheduler.RejectionsOf(statuses, c.scheduler.snapshot.NodeInfos())
				decision = c.decide(p, rejections)
				messages[p.revision] = unschedulableMessage(len(c.nodes), rejections)
				c.markUnschedulable(p, messages[p.revision])
				c.nominations.clear(p)
				if strings.Contains(messages[p.revision], retire.ReasonDeferred) { // this stands for the ticker of the plugin
					c.agenda.after(time.Second, func() { c.retry = true; c.wake() })
				}
				if a := c.scheduler.asking; a == nil || !a.filtered { // otherwise each pod has to get its answer
					failed[p.revision] = decision
				}
			} else if len(p.Status.Conditions) == 0 {
				c.markUnschedulable(p, messages[p.revision])
			}
			c.request(p, decision)
		}
		// A pod that was just bound may meet the affinity of others, or even out their spread.
		c.retry = (c.trimWaiting() && slices.ContainsFunc(c.waiting, func(p *pod) bool {
			return (p.Spec.Affinity != nil && p.Spec.Affinity.PodAffinity != nil) || len(p.Spec.TopologySpreadConstraints) > 0
		})) || c.retry
	}
	return nil
}

// pauseAfterBinding makes a slow scheduler continue with the other pods later.
func (c *cluster) pauseAfterBinding() {
	c.trimWaiting()
	c.retry = true
	c.stallScheduler(c.Pods.Bind.Duration)
	c.wakeAfter(c.Pods.Bind.Duration)
}

// dropDeleted has the remaining pods tried again. Of equal pods only the first has the message of the last attempt, and it may be gone.
func (c *cluster) dropDeleted() { c.retry = c.trimWaiting() || c.retry }

// trimWaiting removes the pods that were bound or deleted from the waiting ones, and reports whether there were any.
func (c *cluster) trimWaiting() bool {
	before := len(c.waiting)
	c.waiting = slices.DeleteFunc(c.waiting, func(p *pod) bool { return p.phase != unbound })
	return len(c.waiting) < before
}

// decide returns whether a new node could help the pod. If so, the message says how many nodes were rejected for each reason.
func (c *cluster) decide(p *pod, rejections []podneeds.Rejection) podneeds.Decision {
	c.daemons.reject(p, rejections)
	judge := *c.judge
	if podneeds.IsDaemonPod(p.Pod) {
		judge.Templates = offeredTo(c) // it gets no request, so no verdict of the autoscaler says that no offering fits
	}
	decision := judge.Decide(p.Pod, rejections)
	if decision.Request {
		decision.Message = countedReasons(rejections)
	}
	return decision
}

func countedReasons(rejections []podneeds.Rejection) string {
	var parts []string
	for _, r := range rejections {
		parts = append(parts, fmt.Sprint(r.Nodes, " ", r.Reason))
	}
	slices.Sort(parts)
	return strings.Join(parts, ", ")
}

// unschedulableMessage returns the message that kube-scheduler writes. The manager reads from it on which nodes the pod has failed.
func unschedulableMessage(nodes int, rejections []podneeds.Rejection) string {
	if nodes == 0 {
		return "no nodes available to schedule pods"
	}
	return fmt.Sprintf("0/%d nodes are available: %s.", nodes, countedReasons(rejections))
}

func (c *cluster) markUnschedulable(p *pod, message string) {
	c.markWaiting(p, corev1.PodReasonUnschedulable, message)
}

func (c *cluster) markWaiting(p *pod, reason, message string) {
	if len(p.Status.Conditions) == 0 || p.Status.Conditions[0].Message != message {
		c.change(p, func(pod *corev1.Pod) {
			pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse,
				Reason: reason, Message: message}}
		})
	}
}

// request creates the CapacityRequest of an unschedulable pod, if a new node could help.
func (c *cluster) request(p *pod, decision podneeds.Decision) {
	p.why = decision.Message
	p.hopeless = !decision.Request
	if decision.Request && !p.requested && p.workload != nil {
		c.writeRequest(p, decision)
	}
}

// writeRequest creates or updates the CapacityRequest of a pod.
func (c *cluster) writeRequest(p *pod, decision podneeds.Decision) {
	p.requested = true
	profile := c.scheduler.asking.answered(p.Pod, c.judge.Profile(p.Pod))
	if len(decision.ExtraRequirements) > 0 && len(profile.Joins) == 0 {
		profile = profile.WithRequirements(decision.ExtraRequirements...)
	}
	c.needs.add(profile.ID(), p.workload.Name)
	request := demand.RequestFor(p.Pod, profile)
	p.request = request
	if err := c.rollup.UpsertRequest(request); err != nil {
		p.why = err.Error()
		p.hopeless = true
	}
	if c.scheduler.planned != nil {
		c.scheduler.planned.Requested(request)
	}
}

// refuses reports whether the scenario makes the node reject the pod.
func (c *cluster) refuses(n *corev1.Node, pod *corev1.Pod) bool {
	return c.nodes[n.Name].behaviour.rejects(pod)
}
