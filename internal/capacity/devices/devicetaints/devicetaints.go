// Package devicetaints reads the DeviceTaintRules of a cluster. Their API may be missing, and may be added while the program is running.
// This package only reads the rules. Package allocation applies them. Start reading at Cache.
package devicetaints

import (
	"context"
	"fmt"

	"github.com/go-logr/logr"
	resourcev1 "k8s.io/api/resource/v1"
	resourcev1beta2 "k8s.io/api/resource/v1beta2"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/base/optionalapi"
	"github.com/drover-sh/drover/internal/capacity/devices/allocation"
)

const resource = "devicetaintrules"

// versions lists the versions of the API, newest first. Kubernetes serves v1 from 1.37 on, and v1beta2 in 1.36.
var versions = []schema.GroupVersionResource{
	resourcev1.SchemeGroupVersion.WithResource(resource),
	resourcev1beta2.SchemeGroupVersion.WithResource(resource),
}

// decode converts a DeviceTaintRule of either version.
func decode(u *unstructured.Unstructured) (*allocation.TaintRule, error) {
	rule := &allocation.TaintRule{}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(u.Object, rule); err != nil {
		return nil, fmt.Errorf("decoding DeviceTaintRule %s: %w", u.GetName(), err)
	}
	// A rule without a selector selects nothing, except in the scheduler of 1.36, where it selects all devices.
	if rule.Spec.DeviceSelector == nil && u.GroupVersionKind().GroupVersion() == resourcev1beta2.SchemeGroupVersion {
		rule.Spec.DeviceSelector = &resourcev1beta2.DeviceTaintSelector{}
	}
	return rule, nil
}

// List reads the rules once. It returns no rules and no error if the cluster does not serve their API.
func List(ctx context.Context, reader client.Reader) ([]*allocation.TaintRule, error) {
	list, err := optionalapi.FirstServed(versions, func(version schema.GroupVersionResource) (*unstructured.UnstructuredList, error) {
		list := &unstructured.UnstructuredList{}
		list.SetGroupVersionKind(version.GroupVersion().WithKind("DeviceTaintRuleList"))
		return list, reader.List(ctx, list)
	})
	if err != nil && !optionalapi.IsMissing(err) {
		return nil, fmt.Errorf("listing DeviceTaintRules: %w", err)
	}
	rules := make([]*allocation.TaintRule, len(list.Items))
	for i := range list.Items {
		if rules[i], err = decode(&list.Items[i]); err != nil {
			return nil, err
		}
	}
	return rules, nil
}

// Cache watches the cluster's rules. While their API is missing, the Cache is empty. While reading them is forbidden, it keeps the rules that
// it has already read. In both cases it tries again within a minute. A nil Cache has no rules.
type Cache struct {
	informer *optionalapi.Informer
	log      logr.Logger
}

// New returns a Cache. The caller has to add it to a manager.
func New(config *rest.Config, log logr.Logger) (*Cache, error) {
	dynamicClient, err := dynamic.NewForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("building a client of DeviceTaintRules: %w", err)
	}
	return newForClient(dynamicClient, log)
}

func newForClient(dynamicClient dynamic.Interface, log logr.Logger) (*Cache, error) {
	informer, err := optionalapi.NewInformer(dynamicClient, optionalapi.Options{
		Versions:  versions,
		Transform: transform,
		// Without the API no rule applies, and cached rules would keep their devices unusable until a restart.
		ClearIfMissing:   true,
		ForbiddenMessage: "DeviceTaintRules cannot be read, so only the known ones apply, and changes are missed; allow the manager to list and watch them",
	})
	if err != nil {
		return nil, err
	}
	return &Cache{informer: informer, log: log}, nil
}

// transform decodes a rule before the informer stores it.
func transform(obj any) (any, error) {
	if u, ok := obj.(*unstructured.Unstructured); ok {
		return decode(u)
	}
	return obj, nil
}

// Start implements manager.Runnable.
func (c *Cache) Start(ctx context.Context) error {
	return c.informer.Start(logr.NewContext(ctx, c.log))
}

// NeedLeaderElection implements manager.LeaderElectionRunnable.
func (c *Cache) NeedLeaderElection() bool { return false }

// OnChange adds a function that is called after a rule was created, changed or deleted.
func (c *Cache) OnChange(changed func()) error {
	return c.informer.AddEventHandler(cache.ResourceEventHandlerFuncs{
		AddFunc:    func(any) { changed() },
		UpdateFunc: func(_, _ any) { changed() },
		DeleteFunc: func(any) { changed() },
	})
}

// HasSynced reports whether the Cache has read the rules, or has found that their API is missing or forbidden.
func (c *Cache) HasSynced() bool { return c == nil || c.informer.State() != optionalapi.Loading }

// Await waits until HasSynced is true. It returns an error if ctx ends first.
func (c *Cache) Await(ctx context.Context) error {
	if c.HasSynced() || cache.WaitForCacheSync(ctx.Done(), c.HasSynced) {
		return nil
	}
	return fmt.Errorf("waiting for DeviceTaintRules: %w", ctx.Err())
}

// Rules returns the cached rules. The caller must not change them.
func (c *Cache) Rules() (rules []*allocation.TaintRule) {
	if c == nil {
		return nil
	}
	for _, obj := range c.informer.Store().List() {
		rules = append(rules, obj.(*allocation.TaintRule))
	}
	return rules
}
