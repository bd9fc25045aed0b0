package dispatch

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/flavors"
	"github.com/drover-sh/drover/internal/kueue/messages"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
	"github.com/drover-sh/drover/internal/kueue/podsets"
	"github.com/drover-sh/drover/internal/kueue/timeline"
)

// option is a cluster and a choice of its flavors for a job.
type option struct {
	worker *worker
	// flavors are separated by commas, and empty if the option stands for the whole cluster. rank is their place in the queue's order.
	flavors string
	rank    int
	sets    []nodefit.PodSet

	// rejection is why the option cannot carry the job; empty if it can. short: it lacks only capacity.
	rejection string
	short     bool
	placement
	// spare is how many pods like the job's fit on the free room.
	spare int64
	// borrowsUntil is when the pods are gone, if they may use what a job collects until then; zero otherwise.
	borrowsUntil time.Time
}

// options returns all options of a job, the best first.
func (p *pass) options(j *Job) (out []*option) {
	// MultiKueue leaves the copy of a replaced workload where it is. Only its successor ends it.
	replaced := j.Workloads[0].Annotations[messages.AnnotationReplaces]
	pinned := slices.IndexFunc(j.clusters, func(name string) bool { return p.workers[name].workloads[replaced] != nil })
	for i, name := range j.clusters {
		w := p.workers[name]
		if pinned >= 0 && i != pinned {
			out = append(out, &option{worker: w, rejection: "the elastic job has grown, and stays in cluster " + j.clusters[pinned]})
			continue
		}
		if w.unavailable != "" {
			out = append(out, &option{worker: w, rejection: w.unavailable})
			continue
		}
		for _, o := range w.options(j) {
			o.rejection = cmp.Or(o.rejection, p.whyExcluded(j, o))
			if o.rejection == "" {
				p.place(j, o)
			}
			out = append(out, o)
		}
	}
	slices.SortStableFunc(out, func(a, b *option) int {
		if a.rejection != "" || b.rejection != "" {
			return podneeds.CompareBools(a.rejection != "", b.rejection != "")
		}
		// The smaller room is used first, so that the larger one is left for larger jobs.
		return cmp.Or(a.compare(&b.placement), cmp.Compare(a.rank, b.rank), cmp.Compare(a.spare, b.spare))
	})
	return out
}

// compare sorts by free room, then by known devices, then by the start, then by the price.
func (a *placement) compare(b *placement) int {
	return cmp.Or(podneeds.CompareBools(len(a.machines) > 0, len(b.machines) > 0), podneeds.CompareBools(a.guessed, b.guessed),
		cmp.Compare(a.start, b.start), cmp.Compare(a.cost, b.cost), podneeds.CompareBools(a.unknown, b.unknown))
}

// options returns the choices of flavors that the worker's queue has for a job, without looking at capacity.
func (w *worker) options(j *Job) (out []*option) {
	first := j.Workloads[0]
	local := first.Namespace + "/" + string(first.Spec.QueueName)
	q := w.queues[local]
	if q == nil {
		return []*option{{worker: w, rejection: "it has no LocalQueue " + local + " with a ClusterQueue"}}
	}
	if q.problem != "" {
		return []*option{{worker: w, rejection: "its ClusterQueue is not active: " + q.problem}}
	}
	var allowed []string
	if list, restricted := first.Annotations[flavors.AnnotationAllowed]; restricted {
		allowed = flavors.Parse(list)
	}
	choices, excluded := flavors.Choices(first, q.Queue, allowed)
	for i, c := range choices {
		o := &option{worker: w, flavors: strings.Join(c.Flavors, ","), rank: i}
		for _, wl := range j.Workloads {
			o.sets = append(o.sets, w.podSets(wl, c, q)...)
		}
		if slices.ContainsFunc(o.sets, func(s nodefit.PodSet) bool { return podsets.LacksClass(&s.Profile) }) {
			o.rejection = "it has no DeviceClass for the ResourceClaims of the pods"
		}
		out = append(out, o)
	}
	for _, e := range excluded {
		out = append(out, &option{worker: w, flavors: e.Flavor, rejection: e.Why})
	}
	if len(out) == 0 {
		return []*option{{worker: w, rejection: "its ClusterQueue has no flavor for the resources of the pods"}}
	}
	return out
}

// podSets returns the pods of a workload, with the tolerations that the worker's admission check gives them.
func (w *worker) podSets(wl *kueue.Workload, c flavors.Choice, q *queue) []nodefit.PodSet {
	sets := podsets.Read(podsets.WithPodLabels(wl, nil), c.Assignments, q.Flavors, w.devices.claims)
	for i := range sets {
		set := &sets[i]
		var taints []corev1.Taint
		for _, from := range launchedFor([]nodefit.PodSet{{Profile: set.Profile}}, w.pools) {
			if set.Profile.MatchesLabels(from.node.Labels) {
				taints = append(taints, from.node.Taints...)
			}
		}
		set.Profile.Tolerations = slices.Concat(set.Profile.Tolerations, podsets.DeviceTolerations(&set.Profile, taints))
	}
	return podsets.ForRoom(sets)
}

// whyExcluded returns why a job must not go to an option now, after it has failed in that cluster.
func (p *pass) whyExcluded(j *Job, o *option) string {
	failures := p.histories[j.ID].failures
	if f := failures[target{cluster: o.worker.name, flavors: o.flavors}]; f.until.After(p.now) {
		return fmt.Sprintf("the last attempt failed, and the next one is after %s: %s", f.until.UTC().Format(time.RFC3339), f.why)
	}
	for at := range failures {
		// A copy keeps the flavors with which it was made. Kueue deletes it only while the cluster is not nominated.
		if at.cluster == o.worker.name && (j.cluster == at.cluster || o.worker.workloads[nameOf(j.Workloads[0])] != nil) {
			return "it still has the workload of the last attempt"
		}
	}
	return ""
}

// place finds the best placement for a job, or says what is missing. The job may borrow what an earlier one collects in the worker, if it is
// gone before that could start. Without a launch it is gone sooner.
func (p *pass) place(j *Job, o *option) {
	w := o.worker
	end := timeline.Never
	if w.taken.Lends() && !j.strict {
		onRoom := *o
		onRoom.borrowsUntil = j.end(p.now)
		onRoom.place(onRoom.borrowsUntil, noSupply)
		if !onRoom.short {
			*o = onRoom
			return
		}
		end = j.end(p.now.Add(p.launchBound(w.usable(o.sets)...)))
		o.borrowsUntil = end
	}
	o.place(end, p.supply(w, end))
}

// place is pass.place for pods that are gone by some time.
func (o *option) place(end time.Time, available supply) {
	nodes := o.worker.free(o.sets, end).Nodes()
	all := placements(o.sets, nodes, o.worker.pools, available)
	if len(all) == 0 {
		o.rejection = o.lack(nodes, available)
		o.short = true
		return
	}
	o.placement = slices.MinFunc(all, func(a, b placement) int { return a.compare(&b) })
	for i := range o.sets {
		o.spare += roomFor(nodes, &o.sets[i])
	}
}

// lack describes why the pods do not fit.
func (o *option) lack(nodes []fit.Node, available supply) string {
	for i := range o.sets {
		set := &o.sets[i]
		onRoom := roomFor(nodes, set)
		pools := launchedFor(o.sets, o.worker.pools)
		onStock := available.roomFor(*set, pools)
		var separately int64
		offered := false
		isLimited := false
		for _, from := range pools {
			each := roomFor([]fit.Node{from.node}, set)
			separately += each * int64(available.of(from))
			offered = offered || each > 0
			isLimited = isLimited || (each > 0 && from.limited)
		}
		limited := ""
		if isLimited || onStock < separately {
			limited = "; a limit of the cluster or a failed launch keeps it from more"
		}
		switch needs := fmt.Sprintf("needs %d pods of set %s; Ready nodes have room for %d", set.Count, set.Name, onRoom); {
		case onRoom+onStock >= int64(set.Count):
		case !offered:
			return needs + ", and no offering of the cluster fits them" + o.claimFailure(set, nodes)
		default:
			return fmt.Sprintf("%s, and the stock for %d%s", needs, onStock, limited) + o.claimFailure(set, nodes)
		}
	}
	return fmt.Sprintf("needs %d pods; free capacity and stock cannot carry all of them together in their topology", pods(o.sets))
}

// line describes the option, and why it has lost against the best one.
func (o *option) line(best *option) string {
	names := strings.ReplaceAll(o.flavors, ",", "+")
	var verdict string
	switch {
	case o.rejection != "":
		return messages.ClusterLine(o.worker.name, names, o.rejection)
	case o == best:
		verdict = "chosen"
	case len(best.machines) == 0 && len(o.machines) > 0:
		verdict = "needs new nodes"
	case o.guessed && !best.guessed:
		verdict = "its devices are unknown"
	case o.start > best.start:
		verdict = "starts later"
	case o.cost > best.cost:
		verdict = "costs more"
	case o.unknown && !best.unknown:
		verdict = "its stock is unknown"
	case o.rank > best.rank:
		verdict = "comes later in its queue"
	default:
		verdict = "is no better"
	}
	return messages.ClusterLine(o.worker.name, names, fmt.Sprintf("%s (%s)", verdict, o.describe()))
}

func (a *placement) describe() string {
	if len(a.machines) == 0 {
		return "Ready nodes have room"
	}
	var parts []string
	for _, m := range a.machines.rows() {
		parts = append(parts, fmt.Sprintf("%d × %s in %s", m.Count, m.Offering, m.Domain))
	}
	if a.start > 0 {
		parts = append(parts, "about "+a.start.String())
	}
	return fmt.Sprintf("%s, %.2f an hour", strings.Join(parts, ", "), a.cost)
}
