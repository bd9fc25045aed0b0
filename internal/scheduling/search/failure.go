package search

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/framework"

	"github.com/drover-sh/drover/internal/scheduling/podindex"
)

// rejectedByPreFilter returns the error for a pod that a PreFilter plugin has rejected for all nodes.
func (c *cycle) rejectedByPreFilter(status *fwk.Status) *framework.FitError {
	err := c.newFitError(framework.NewNodeToStatus(map[string]*fwk.Status{}, status))
	err.Diagnosis.PreFilterMsg = status.Message()
	err.Diagnosis.AddPluginStatus(status)
	return err
}

// rejectedByFilters returns the error for a pod for which all candidates are in buffers.rejected.
func (c *cycle) rejectedByFilters() *framework.FitError {
	isNarrowed := c.narrowedBy.Len() > 0
	if !c.profile.hasOnlyKnownPostFilters {
		for i, r := range c.buffers.rejected {
			c.buffers.rejected[i].status = r.status.Clone() // the plugin may change it
		}
	}
	record := &failure{}
	if c.profile.hasOnlyKnownPostFilters && !isNarrowed {
		record = &c.profile.lastFailure
	}
	err := c.newFitError(record.update(c.cluster, c.buffers.rejected))
	if isNarrowed {
		// This is kube-scheduler's wording. It also names the plugin that has rejected the nominated node.
		if c.nominated.status.IsRejected() {
			err.Diagnosis.AddPluginStatus(c.nominated.status)
		}
		reason := fmt.Sprintf("node(s) didn't satisfy plugin(s) %v", sets.List(err.Diagnosis.UnschedulablePlugins))
		err.Diagnosis.NodeToStatus.SetAbsentNodesStatus(fwk.NewStatus(fwk.UnschedulableAndUnresolvable, reason))
	}
	var last *fwk.Status
	for _, r := range c.buffers.rejected {
		if r.status != last {
			err.Diagnosis.AddPluginStatus(r.status)
		}
		last = r.status
	}
	return err
}

func (c *cycle) newFitError(statuses *framework.NodeToStatus) *framework.FitError {
	return &framework.FitError{
		Pod:         c.pod,
		NumAllNodes: len(c.cluster.Nodes()),
		Diagnosis:   framework.Diagnosis{NodeToStatus: statuses, UnschedulablePlugins: c.narrowedBy},
	}
}

// failure has the status of each node after a failed search. Most nodes fail the next pod for the same reason, so the next failure only
// writes the differences. The scheduler does not use the statuses after their cycle.
type failure struct {
	statuses *framework.NodeToStatus
	// byID has the same statuses, by podindex.Node.ID.
	byID            []*fwk.Status
	nodeListVersion int
}

func (f *failure) update(cluster *podindex.Cluster, rejected []nodeStatus) *framework.NodeToStatus {
	if f.statuses == nil || f.nodeListVersion != cluster.NodeListVersion() {
		f.statuses = framework.NewNodeToStatus(make(map[string]*fwk.Status, len(rejected)), fwk.NewStatus(fwk.UnschedulableAndUnresolvable))
		f.byID = make([]*fwk.Status, cluster.IDLimit())
		f.nodeListVersion = cluster.NodeListVersion()
	}
	for _, r := range rejected {
		if f.byID[r.node.ID] != r.status {
			f.byID[r.node.ID] = r.status
			f.statuses.Set(r.node.Name, r.status)
		}
	}
	return f.statuses
}

// maxPooledStatuses is the size at which a statusPool starts anew.
const maxPooledStatuses = 64

// A statusPool has one copy of each recent status, so that classes need no memory for theirs, and equal statuses have equal pointers.
type statusPool []*fwk.Status

// shared returns the pool's copy of a rejection, which is read-only. It returns any other status unchanged.
func (p *statusPool) shared(status *fwk.Status) *fwk.Status {
	if !status.IsRejected() {
		return status
	}
	for _, known := range *p {
		if known.Code() == status.Code() && known.Plugin() == status.Plugin() && slices.Equal(known.Reasons(), status.Reasons()) {
			return known
		}
	}
	if len(*p) == maxPooledStatuses {
		*p = nil
	}
	*p = append(*p, status)
	return status
}
