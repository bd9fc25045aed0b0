// Package percluster extends provider.Interface for a provider that works in each cluster's own API server. Start reading at Offerings.
package percluster

import (
	"context"
	"errors"

	"github.com/drover-sh/drover/autoscaler/provider"
)

// Offerings is a provider whose clusters have their own offerings. Those with the same name have one stock, and so do those of the same
// reservation. Each states the whole stock of the fleet, or 0 if its cluster cannot launch it now.
type Offerings interface {
	// Clusters returns their IDs. They never change.
	Clusters() []string
	// OfferingsOf is like provider.Interface.Offerings. While they are not known, the last ones remain valid.
	OfferingsOf(ctx context.Context, cluster string) (offerings []provider.Offering, known bool)
	// Reservation returns the ID of an offering's reservation; empty if it has none. It depends only on the name. Such an offering has one domain.
	Reservation(offering string) string
}

// ErrUnreachable is returned, possibly wrapped, by List. The cluster then gets and loses no machine until a list succeeds. The provider
// sends InventoryChanged for the cluster when that changes.
var ErrUnreachable = errors.New("the cluster's API server cannot be reached")
