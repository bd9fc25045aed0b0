package publisher

import (
	"context"
	"fmt"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/base/optionalapi"
	"github.com/drover-sh/drover/internal/demand/gangs"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/plan"
)

// +kubebuilder:rbac:groups=scheduling.volcano.sh,resources=podgroups;queues,verbs=get;list;watch
// +kubebuilder:rbac:groups=scheduling.run.ai,resources=podgroups,verbs=get;list;watch
// +kubebuilder:rbac:groups=kai.scheduler,resources=topologies,verbs=get;list;watch

// gangReadTimeout bounds the wait for the objects of Volcano and KAI, so that an API that hangs does not stop other demand.
const gangReadTimeout = 30 * time.Second

// watchGangs passes the objects of Volcano and KAI to d.gangs. Their kinds may be missing, forbidden or installed later, so they are not
// in the manager's cache.
func (d *Demand) watchGangs(env operator.Env) error {
	config := rest.CopyConfig(env.GetConfig())
	config.QPS = 50
	config.Burst = 100
	config.RateLimiter = nil
	c, err := dynamic.NewForConfig(config)
	if err != nil {
		return fmt.Errorf("building a client of PodGroups: %w", err)
	}
	for _, kind := range gangs.Kinds() {
		if err := d.watchGangKind(env, c, kind); err != nil {
			return fmt.Errorf("watching %s: %w", kind.Resource.GroupResource(), err)
		}
	}
	unseen := operator.NewQueue[gangs.Key]("podgroup")
	d.lookUp = unseen.Add
	return unseen.AddWorkers(env, operator.Workers, func(ctx context.Context, key gangs.Key) error {
		ctx, cancel := context.WithTimeout(ctx, gangReadTimeout)
		defer cancel()
		u, err := c.Resource(key.Kind.Resource).Namespace(key.Namespace).Get(ctx, key.Name, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			err = gangs.ErrNotFound
		}
		d.mu.Lock()
		defer d.mu.Unlock()
		d.gangs.Answer(key, u, err)
		d.signal()
		return nil
	})
}

// watchGangKind passes the objects of one kind to d.gangs. The first roll-up waits until the kind was listed, or has turned out to be missing
// or forbidden. It waits at most for gangReadTimeout.
func (d *Demand) watchGangKind(env operator.Env, c dynamic.Interface, kind gangs.Kind) error {
	upsert := func(u *unstructured.Unstructured) {
		if d.gangs.Set(kind, u) {
			d.signal()
		}
	}
	remove := func(key client.ObjectKey) {
		d.gangs.Delete(gangs.Key{Kind: kind, Namespace: key.Namespace, Name: key.Name})
		d.signal()
	}
	forbid := func(err error) {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.gangs.Forbid(kind, err)
	}
	informer, err := optionalapi.NewInformer(c, optionalapi.Options{
		Versions:    []schema.GroupVersionResource{kind.Resource},
		Transform:   cache.TransformStripManagedFields(),
		Handler:     follow(d, upsert, remove),
		OnForbidden: forbid,
	})
	if err != nil {
		return err
	}
	waitStart := sync.OnceValue(env.Clock.Now)
	d.Await(func() bool {
		return informer.State() != optionalapi.Loading || env.Clock.Since(waitStart()) > gangReadTimeout
	})
	return env.Add(informer)
}

// applyGangs is called with the lock held.
func (d *Demand) applyGangs(now time.Time) {
	d.gangs.SetVerdicts(now, func(need string) plan.VerdictState { return d.feed.Verdicts[need].State })
	d.gangResult = d.gangs.Apply(d.rollup)
	for _, key := range d.gangResult.Unseen {
		d.lookUp(key)
	}
}

// gangOmissions returns the pods with a request that the last roll-up has left out because of a refusal, and those with a warning.
func (d *Demand) gangOmissions() (refused, unread []omission) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for pod, hold := range d.gangResult.Held {
		if hold.Cause == gangs.Refused && d.rollup.DemandOf(client.ObjectKeyFromObject(pod)).Requested {
			refused = append(refused, omission{object: pod, reason: hold.Message})
		}
	}
	for pod, warning := range d.gangResult.Warnings {
		if d.rollup.DemandOf(client.ObjectKeyFromObject(pod)).Requested {
			unread = append(unread, omission{object: pod, reason: warning})
		}
	}
	return refused, unread
}

// InGang is eviction.Cluster.InGang.
func (d *Demand) InGang(pod *corev1.Pod) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.gangs.InGang(pod)
}

// Refused returns the pods that their scheduler would not run on any node, as of the last roll-up.
func (d *Demand) Refused() sets.Set[types.UID] {
	d.mu.Lock()
	defer d.mu.Unlock()
	refused := sets.New[types.UID]()
	for pod, hold := range d.gangResult.Held {
		if hold.Cause == gangs.Refused {
			refused.Insert(pod.UID)
		}
	}
	return refused
}

// NeedOfRequest returns the ID of a request's row; empty if it has none.
func (d *Demand) NeedOfRequest(key client.ObjectKey) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.rollup.NeedOfRequest(key)
}
