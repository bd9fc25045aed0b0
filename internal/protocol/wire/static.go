package wire

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	pb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// maxStaticNodes bounds the time that a plan spends on them. A manager of this release sends at most 64.
const maxStaticNodes = 256

// StaticRoomToProto converts the free room on static nodes.
func StaticRoomToProto(room []podneeds.StaticNode) []*pb.StaticNode {
	return each(room, func(n podneeds.StaticNode) *pb.StaticNode {
		return &pb.StaticNode{Id: n.ID, Labels: n.Labels, Taints: TaintsToProto(n.Taints), Free: n.Free.Strings(), Refuses: n.Refuses}
	})
}

// StaticRoomFromProto is the inverse of StaticRoomToProto. Errors name the field and the value.
func StaticRoomFromProto(in []*pb.StaticNode) (room []podneeds.StaticNode, err error) {
	if len(in) > maxStaticNodes {
		return nil, fmt.Errorf("static_room: %d entries: must be at most %d", len(in), maxStaticNodes)
	}
	lastID := ""
	for i, entry := range in {
		if entry.GetId() <= lastID {
			return nil, fmt.Errorf("static_room[%d].id: %.40q: must sort after %.40q", i, entry.GetId(), lastID)
		}
		lastID = entry.GetId()
		n, err := staticNodeFromProto(entry)
		if err != nil {
			return nil, fmt.Errorf("static_room[%d].%w", i, err)
		}
		room = append(room, n)
	}
	return room, nil
}

func staticNodeFromProto(in *pb.StaticNode) (podneeds.StaticNode, error) {
	taints, err := TaintsFromProto(in.GetTaints())
	if err != nil {
		return podneeds.StaticNode{}, err
	}
	free, err := capacity.ParseResources(in.GetFree())
	if err != nil {
		return podneeds.StaticNode{}, fmt.Errorf("free: %w", err)
	}
	if free[corev1.ResourcePods] == 0 { // a plan would take that for no limit
		return podneeds.StaticNode{}, fmt.Errorf("free[pods]: %.40q: must be at least 1", in.GetFree()[string(corev1.ResourcePods)])
	}
	return podneeds.StaticNode{ID: in.GetId(), Labels: in.GetLabels(), Taints: taints, Free: free, Refuses: in.GetRefuses()}, nil
}
