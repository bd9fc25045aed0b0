package server

import (
	"context"
	"fmt"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/utils/clock"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/base/limited"
)

// reloadPeriod is how often the files are checked.
const reloadPeriod = time.Second

// reloader receives the policy or the error of each changed file. It is a Runner, except in tests.
type reloader interface {
	SetPolicy(scope.Policy)
	SetFileError(engine.File, error)
}

// watchPolicy sets the policy whenever the file at path changes. An invalid or missing file is reported once, and ignored.
func watchPolicy(ctx context.Context, path string, c clock.Clock, log logr.Logger, r reloader) error {
	data, err := limited.ReadFile(path, limited.File)
	if err != nil {
		return fmt.Errorf("reading configuration: %w", err)
	}
	last := fileState{content: string(data), readable: true}
	for pause(ctx, c) {
		data, err := limited.ReadFile(path, limited.File)
		current := fileState{content: string(data), readable: err == nil}
		if current == last {
			continue
		}
		last = current
		var cfg configv1alpha1.AutoscalerConfiguration
		if err == nil {
			err = configv1alpha1.Decode(data, &cfg)
		}
		r.SetFileError(engine.ConfigurationFile, err)
		if err != nil {
			log.Error(err, "Ignoring the changed configuration, as it is invalid", "file", path)
			continue
		}
		log.Info("Reloaded the policy", "file", path, "dryRun", cfg.Policy.DryRun, "disableReclaim", cfg.Policy.DisableReclaim)
		r.SetPolicy(scope.PolicyFrom(cfg.Policy))
	}
	return nil
}

// fileState is the result of reading a file.
type fileState struct {
	content  string
	readable bool
}

// watchOfferings reports while the provider's offerings file is invalid. The provider logs that itself.
func watchOfferings(ctx context.Context, cfg configv1alpha1.ProviderConfig, p provider.Interface, c clock.Clock, r reloader) error {
	if remote, is := p.(provider.OfferingsFileReader); is {
		followRemoteFile(ctx, remote, c, r)
		return nil
	}
	path := offeringsFile(cfg)
	if path == "" {
		return nil
	}
	// The provider's own Catalogue would not do: it does not run on a standby, nor while Karpenter's cluster cannot be reached.
	catalogue, err := provider.ReadCatalogue(path, c, logr.Discard())
	r.SetFileError(engine.OfferingsFile, err)
	catalogue.Run(ctx, func() { r.SetFileError(engine.OfferingsFile, catalogue.OfferingsFileError()) })
	return nil
}

// followRemoteFile reports each change of the error that a provider in another process has with its file.
func followRemoteFile(ctx context.Context, remote provider.OfferingsFileReader, c clock.Clock, r reloader) {
	var last error
	for pause(ctx, c) {
		if err := remote.OfferingsFileError(); fmt.Sprint(err) != fmt.Sprint(last) {
			last = err
			r.SetFileError(engine.OfferingsFile, err)
		}
	}
}

// offeringsFile returns the path of the provider's offerings file, or "" if it has none.
func offeringsFile(cfg configv1alpha1.ProviderConfig) string {
	switch {
	case cfg.KWOK != nil:
		return cfg.KWOK.OfferingsFile
	case cfg.Karpenter != nil:
		return cfg.Karpenter.OfferingsFile
	case cfg.ClusterAPI != nil:
		return cfg.ClusterAPI.OfferingsFile
	case cfg.None != nil:
		return cfg.None.OfferingsFile
	}
	return ""
}

// pause waits for reloadPeriod. It returns false if ctx has ended.
func pause(ctx context.Context, c clock.Clock) bool {
	select {
	case <-ctx.Done():
		return false
	case <-c.After(reloadPeriod):
		return true
	}
}
