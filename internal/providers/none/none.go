// Package none stands in for the provider of an autoscaler that has none. It only has offerings, with which the autoscaler plans. It never
// answers for a machine: an empty list would say that the machines of an earlier provider are gone. Start reading at Provider.
package none

import (
	"context"
	"errors"
	"fmt"

	"github.com/go-logr/logr"
	"k8s.io/utils/clock"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
)

var errNoProvider = errors.New("the autoscaler has no provider")

// Provider has the offerings of a file, and refuses all other calls.
type Provider struct {
	// catalogue is nil without a file.
	catalogue *provider.Catalogue
}

var _ provider.Interface = &Provider{}

// New reads the offerings file, if the configuration names one.
func New(config *configv1alpha1.NoProvider, log logr.Logger) (*Provider, error) {
	if config.OfferingsFile == "" {
		return &Provider{}, nil
	}
	catalogue, err := provider.ReadCatalogue(config.OfferingsFile, clock.RealClock{}, log)
	if err != nil {
		return nil, fmt.Errorf("provider.none.offeringsFile: %w", err)
	}
	return &Provider{catalogue: catalogue}, nil
}

// Run implements provider.Interface.
func (p *Provider) Run(ctx context.Context, sink func(provider.Event)) error {
	if p.catalogue != nil {
		p.catalogue.Run(ctx, func() { sink(provider.Event{Type: provider.InventoryChanged}) })
	}
	<-ctx.Done()
	return nil
}

// Offerings implements provider.Interface.
func (p *Provider) Offerings(context.Context) ([]provider.Offering, error) {
	if p.catalogue == nil {
		return nil, nil
	}
	return p.catalogue.Offerings(), nil
}

// Launch implements provider.Interface.
func (*Provider) Launch(context.Context, ...provider.Request) error { return errNoProvider }

// Terminate implements provider.Interface.
func (*Provider) Terminate(context.Context, provider.Ref) error { return errNoProvider }

// List implements provider.Interface.
func (*Provider) List(context.Context, string) ([]provider.Instance, error) {
	return nil, errNoProvider
}
