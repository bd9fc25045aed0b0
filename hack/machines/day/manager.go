package main

import (
	"context"
	"fmt"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/config"
	ctrlmanager "sigs.k8s.io/controller-runtime/pkg/manager"
)

// manager is as much of controller-runtime's manager as Karpenter's controllers need to register and to run.
type manager struct {
	ctrlmanager.Manager // its other methods are never called
	api                 *apiServer
	logger              logr.Logger
	controllers         []ctrlmanager.Runnable
}

func (m *manager) GetClient() client.Client   { return m.api.client }
func (m *manager) GetCache() cache.Cache      { return m.api.cache }
func (m *manager) GetScheme() *runtime.Scheme { return scheme.Scheme }
func (m *manager) GetLogger() logr.Logger     { return m.logger }
func (m *manager) GetControllerOptions() config.Controller {
	return config.Controller{Logger: m.logger}
}

func (m *manager) Add(controller ctrlmanager.Runnable) error {
	m.controllers = append(m.controllers, controller)
	return nil
}

func (m *manager) start(ctx context.Context) {
	for _, c := range m.controllers {
		go func() {
			if err := c.Start(ctx); err != nil {
				fail(fmt.Errorf("running a controller: %w", err))
			}
		}()
	}
}

// errorLogger returns a logger that ends the program at the first error. Nothing fails in a simulated day, so an error shows a defect of this program,
// which could handicap Karpenter.
func errorLogger() logr.Logger { return logr.New(errorSink{}) }

type errorSink struct{}

func (errorSink) Init(logr.RuntimeInfo)            {}
func (errorSink) Enabled(int) bool                 { return false }
func (errorSink) Info(int, string, ...any)         {}
func (s errorSink) WithValues(...any) logr.LogSink { return s }
func (s errorSink) WithName(string) logr.LogSink   { return s }

func (errorSink) Error(err error, message string, _ ...any) {
	fail(fmt.Errorf("an error in Karpenter's log at %s: %s: %w", time.Now().UTC().Format(time.TimeOnly), message, err))
}
