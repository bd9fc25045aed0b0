package server

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/utils/clock"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
)

// reloads is a reloader that records its calls. Each field is optional.
type reloads struct {
	policies chan<- scope.Policy
	// errs has the last error by file.
	errs *sync.Map
}

func (r reloads) SetPolicy(p scope.Policy) {
	if r.policies != nil {
		r.policies <- p
	}
}

func (r reloads) SetFileError(file engine.File, err error) {
	if r.errs != nil {
		r.errs.Store(file, err)
	}
}

// want lets the files be checked, and compares the error of one. An empty text expects no error.
func (r reloads) want(t *testing.T, file engine.File, text string) {
	t.Helper()
	<-time.After(2 * reloadPeriod)
	synctest.Wait()
	stored, _ := r.errs.Load(file)
	err, _ := stored.(error)
	if (err == nil) != (text == "") || (err != nil && !strings.Contains(err.Error(), text)) {
		t.Errorf("the error is %v, want %q", err, text)
	}
}

func TestAnIgnoredFileIsReportedUntilItIsValid(t *testing.T) {
	const offerings = "{apiVersion: config.drover.sh/v1alpha1, kind: OfferingList, offerings: []}"
	offeringsOf := func(config func(path string) configv1alpha1.ProviderConfig) func(context.Context, string, reloader) error {
		return func(ctx context.Context, path string, r reloader) error {
			return watchOfferings(ctx, config(path), nil, clock.RealClock{}, r)
		}
	}
	for name, test := range map[string]struct {
		file  engine.File
		valid string
		watch func(ctx context.Context, path string, r reloader) error
	}{
		"configuration": {engine.ConfigurationFile,
			"{apiVersion: config.drover.sh/v1alpha1, kind: AutoscalerConfiguration, listenAddress: 'localhost:1', tls: {insecure: true}, provider: {none: {}}}",
			func(ctx context.Context, path string, r reloader) error {
				return watchPolicy(ctx, path, clock.RealClock{}, logr.Discard(), r)
			}},
		"none": {engine.OfferingsFile, offerings, offeringsOf(func(path string) configv1alpha1.ProviderConfig {
			return configv1alpha1.ProviderConfig{None: &configv1alpha1.NoProvider{OfferingsFile: path}}
		})},
		"kwok": {engine.OfferingsFile, offerings, offeringsOf(func(path string) configv1alpha1.ProviderConfig {
			return configv1alpha1.ProviderConfig{KWOK: &configv1alpha1.KWOKProvider{OfferingsFile: path}}
		})},
		"karpenter": {engine.OfferingsFile, offerings, offeringsOf(func(path string) configv1alpha1.ProviderConfig {
			return configv1alpha1.ProviderConfig{Karpenter: &configv1alpha1.KarpenterProvider{OfferingsFile: path}}
		})},
		"clusterapi": {engine.OfferingsFile, offerings, offeringsOf(func(path string) configv1alpha1.ProviderConfig {
			return configv1alpha1.ProviderConfig{ClusterAPI: &configv1alpha1.ClusterAPIProvider{OfferingsFile: path}}
		})},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				path := filepath.Join(t.TempDir(), "file.yaml")
				write := func(content string) {
					t.Helper()
					if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
						t.Fatal(err)
					}
				}
				write(test.valid)
				r := reloads{errs: &sync.Map{}}
				go func() { _ = test.watch(t.Context(), path, r) }()
				r.want(t, test.file, "")
				write(strings.Replace(test.valid, "kind:", "misspelt: 1, kind:", 1))
				r.want(t, test.file, "misspelt")
				write(test.valid)
				r.want(t, test.file, "")
				if err := os.Remove(path); err != nil {
					t.Fatal(err)
				}
				r.want(t, test.file, "no such file")
				write(test.valid)
				r.want(t, test.file, "")
			})
		})
	}
}

// remoteFile is a provider in another process.
type remoteFile struct {
	provider.Interface
	errs chan error
}

func (p remoteFile) OfferingsFileError() error { return <-p.errs }

func TestTheIgnoredFileOfARemoteProviderIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := remoteFile{errs: make(chan error)}
		defer close(p.errs)
		r := reloads{errs: &sync.Map{}}
		go func() { _ = watchOfferings(t.Context(), configv1alpha1.ProviderConfig{}, p, clock.RealClock{}, r) }()
		p.errs <- errors.New("misspelt")
		r.want(t, engine.OfferingsFile, "misspelt")
		p.errs <- nil
		r.want(t, engine.OfferingsFile, "")
	})
}
