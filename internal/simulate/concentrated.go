package simulate

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/podspread"
)

// concentrated returns Figures.ConcentratedWorkloads. It does not check whether another domain was possible.
func (c *cluster) concentrated() (n int) {
	bound := map[*workload][]*pod{}
	for _, p := range c.pods {
		if p.workload != nil && p.node != nil && p.DeletionTimestamp == nil {
			bound[p.workload] = append(bound[p.workload], p)
		}
	}
	for _, pods := range bound {
		// During a rollout, the pods may have different rules.
		n += count(len(pods) > 1 && slices.ContainsFunc(pods, func(p *pod) bool { return p.sharesDomainWithAll(pods) }))
	}
	return n
}

// sharesDomainWithAll reports whether all pods are in the domain of p, for a topology key by which it asks to be apart.
func (p *pod) sharesDomainWithAll(pods []*pod) bool {
	return slices.ContainsFunc(p.keysToBeApart(), func(key string) bool {
		return !slices.ContainsFunc(pods, func(other *pod) bool {
			if key == corev1.LabelHostname {
				return other.node != p.node
			}
			return other.node.Labels[key] != p.node.Labels[key]
		})
	})
}

// keysToBeApart returns the topology keys of the pod's spread constraints, and of its anti-affinity to its own kind.
func (p *pod) keysToBeApart() (keys []string) {
	profile := podneeds.ProfileOfPod(p.Pod)
	for _, s := range profile.Spread {
		keys = append(keys, s.TopologyKey)
	}
	for _, a := range profile.AntiAffinity {
		if !strings.HasPrefix(a.Set, podspread.PortSet) {
			keys = append(keys, a.TopologyKey)
		}
	}
	return keys
}
