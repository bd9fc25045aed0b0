package rollups

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
)

// keptNodes is what the last fleetpb.KeptNodes has said.
type keptNodes struct {
	// claimByMachine has a claim of each machine with local volumes.
	claimByMachine map[string]string
	// machineByHost has the machine of each host, also after its Node was deleted.
	machineByHost map[string]string
	// claimByHost has a claim of each host whose machine is unknown.
	claimByHost map[string]string
	protected   sets.Set[string]
}

func checkKeptNodes(in *fleetpb.KeptNodes) error {
	for i, host := range in.GetVolumeHosts() {
		if err := cmp.Or(checkName("name", host.GetName(), maxText), checkName("claim", host.GetClaim(), maxText)); err != nil {
			return fmt.Errorf("volume_hosts[%d].%w", i, err)
		}
	}
	return nil
}

// next returns the state after another message.
func (k keptNodes) next(in *fleetpb.KeptNodes) keptNodes {
	out := keptNodes{claimByMachine: map[string]string{}, machineByHost: map[string]string{}, claimByHost: map[string]string{},
		protected: sets.New(in.GetProtected()...)}
	for _, host := range in.GetVolumeHosts() {
		if host.GetMachine() == "" {
			out.claimByHost[host.GetName()] = host.GetClaim()
		}
		if id := cmp.Or(host.GetMachine(), k.machineByHost[host.GetName()]); id != "" {
			out.machineByHost[host.GetName()] = id
			out.claimByMachine[id] = host.GetClaim()
		}
	}
	return out
}

// LocalClaim returns a bound claim that has a local volume on the machine, as namespace/name. It is empty if none is known.
//
// A machine whose Node was deleted still has its volumes, and its kubelet may register again. If this process has never seen that Node,
// the volumes have to name the Node, or the first part of its name.
func (d *Demand) LocalClaim(m *machine.Machine) string {
	if claim := d.kept.claimByMachine[m.ID]; claim != "" || len(d.kept.claimByHost) == 0 || !mayHaveHadNode(m) {
		return claim
	}
	shortName, _, _ := strings.Cut(m.NodeName, ".")
	return cmp.Or(d.kept.claimByHost[m.NodeName], d.kept.claimByHost[shortName])
}

// MachinesWithClaims returns the IDs of the machines that have or had the local volume of a bound claim.
func (d *Demand) MachinesWithClaims() iter.Seq[string] { return maps.Keys(d.kept.claimByMachine) }

// mayHaveHadNode is false for a launch that has never registered. A volume with its name is from an earlier machine.
func mayHaveHadNode(m *machine.Machine) bool {
	switch m.State {
	case machine.Requested, machine.Launched:
		return m.Found
	case machine.Terminating:
		return m.NodeGone || m.Cause != ""
	}
	return m.State != machine.Failed
}

// HasLocalVolume reports whether a local volume keeps the machine. A sender without KeptNodes shows only the volumes that pods use.
func (d *Demand) HasLocalVolume(m *machine.Machine) bool {
	if d.Last.Message.GetNodes().GetKept() == nil {
		return d.Last.Local[m.ID] > 0
	}
	return d.LocalClaim(m) != ""
}

// ProtectsFromRepair reports whether the machine's Node is not Ready, and an annotation protects it or one of its pods.
func (d *Demand) ProtectsFromRepair(m *machine.Machine) bool { return d.kept.protected.Has(m.ID) }

// ForbidsRepair reports whether the LocalVolume or the Protection brake forbids the repair of a machine.
func (d *Demand) ForbidsRepair(m *machine.Machine) bool {
	return d.HasLocalVolume(m) || d.ProtectsFromRepair(m)
}
