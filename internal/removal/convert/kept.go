package convert

import (
	"cmp"
	"iter"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// KeptNodes describes the Nodes that local volumes or annotations keep. machineOf returns "" for a Node without a known machine.
func KeptNodes(rollup *podneeds.Rollup, nodes iter.Seq[*corev1.Node], machineOf func(*corev1.Node) string, now time.Time) *fleetpb.KeptNodes {
	out := &fleetpb.KeptNodes{}
	claims := rollup.LocalClaims()
	withoutMachine := sets.KeySet(claims.ByHost)
	for node := range nodes {
		hosts := claims.HostsOf(node)
		protected := !podneeds.IsReady(node) && (podneeds.DoNotDrainReason(node) != "" || rollup.HasAnnotatedPod(node.Name, now))
		if len(hosts) == 0 && !protected {
			continue
		}
		machine := machineOf(node)
		if machine == "" {
			continue
		}
		if protected {
			out.Protected = append(out.Protected, machine)
		}
		for _, host := range hosts {
			out.VolumeHosts = append(out.VolumeHosts, &fleetpb.VolumeHost{Name: host, Machine: machine, Claim: claims.ByHost[host]})
			withoutMachine.Delete(host)
		}
	}
	for host := range withoutMachine {
		out.VolumeHosts = append(out.VolumeHosts, &fleetpb.VolumeHost{Name: host, Claim: claims.ByHost[host]})
	}
	slices.Sort(out.Protected)
	slices.SortFunc(out.VolumeHosts, func(a, b *fleetpb.VolumeHost) int {
		return cmp.Or(cmp.Compare(a.GetName(), b.GetName()), cmp.Compare(a.GetMachine(), b.GetMachine()))
	})
	return out
}
