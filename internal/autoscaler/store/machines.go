package store

import (
	"context"
	"fmt"

	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
)

// Machine identifies a machine in the state.
type Machine struct {
	Cluster, ID string
	// ProviderID is empty before the launch.
	ProviderID string
}

// Machines returns the machines of all clusters, except those whose launch has failed. With an error, it returns those that it has read.
func (m *Maintenance) Machines(ctx context.Context) (machines []Machine, err error) {
	clusters, err := m.Clusters(ctx)
	if err != nil {
		return nil, err
	}
	for _, cluster := range clusters {
		stored, err := m.Describe(ctx, cluster)
		if err != nil {
			return machines, err
		}
		if stored.Record == nil {
			return machines, fmt.Errorf("the record of cluster %s is damaged", cluster)
		}
		for i := range stored.Record.Machines {
			found := &stored.Record.Machines[i]
			if found.State != machine.Failed {
				machines = append(machines, Machine{Cluster: cluster, ID: found.ID, ProviderID: found.ProviderID})
			}
		}
	}
	return machines, nil
}
