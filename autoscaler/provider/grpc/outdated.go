package grpc

import (
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/protocol/providerevent"
)

const withheldReason = "the provider asks for its replacement; the autoscaler's log has the reason"

// withholdReasons replaces the server's reasons for outdated machines, because tenants can read Instance.Outdated. It logs each reason once,
// with the first machine that has it.
func (p *Provider) withholdReasons(cluster string, instances []provider.Instance) {
	p.mu.Lock()
	defer p.mu.Unlock()
	reasons := sets.New[string]()
	for i := range instances {
		reason := instances[i].Outdated
		if reason == "" || reason == providerevent.GroupFailed {
			continue
		}
		if !reasons.Has(reason) && !p.loggedReasons[cluster].Has(reason) {
			p.log.Info("The provider lists machines as outdated", "cluster", cluster, "machine", instances[i].ID, "reason", reason)
		}
		reasons.Insert(reason)
		instances[i].Outdated = withheldReason
	}
	p.loggedReasons[cluster] = reasons
}
