package wire

import (
	"slices"

	pb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

func pendingDaemonToProto(p *podneeds.PendingDaemon) *pb.PendingDaemon {
	if p == nil {
		return nil
	}
	return &pb.PendingDaemon{Resources: p.Resources.Strings(), AntiAffinity: each(p.AntiAffinity, antiAffinityToProto),
		Machines: p.Machines, Kept: p.Kept, Running: p.Running}
}

// pendingDaemonFromProto is the inverse of pendingDaemonToProto. It sorts the machines.
func pendingDaemonFromProto(in *pb.PendingDaemon) (*podneeds.PendingDaemon, error) {
	if in == nil {
		return nil, nil
	}
	pod, err := DaemonFromProto(&pb.DaemonOverhead{Resources: in.GetResources(), AntiAffinity: in.GetAntiAffinity()})
	if err != nil {
		return nil, err
	}
	return &podneeds.PendingDaemon{Resources: pod.Resources, AntiAffinity: pod.AntiAffinity,
		Machines: slices.Sorted(slices.Values(in.GetMachines())), Kept: slices.Sorted(slices.Values(in.GetKept())),
		Running: slices.Sorted(slices.Values(in.GetRunning()))}, nil
}
