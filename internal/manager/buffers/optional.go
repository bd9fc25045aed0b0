package buffers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	apiequality "k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/json"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	autoscalingv1beta1 "github.com/drover-sh/drover/internal/manager/buffers/v1beta1"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/manager/publisher"
)

// optional is the common part of the controllers, each of which handles all objects of a kind in one pass. They run on every replica, as the
// roll-up depends on them, but only the leader writes.
//
// The objects are read as unstructured ones. Otherwise one object that cannot be decoded would fail the list of all.
type optional struct {
	operator.Env
	demand *publisher.Demand
	keys   operator.Keys
	kind   string

	leads atomic.Bool
	// settled is set after the first pass, or when the roll-up does not wait for it any longer.
	settled atomic.Bool
}

// prepare queues the first pass, and makes the roll-up wait for it.
func (o *optional) prepare() error {
	o.keys = operator.NewKeys(strings.ToLower(o.kind))
	o.demand.Await(o.settled.Load)
	o.keys.Enqueue(operator.PassKey)
	return o.Add(manager.RunnableFunc(o.becomeLeader))
}

// controller starts to build the controller.
func (o *optional) controller(mgr manager.Manager) *builder.Builder {
	options := o.keys.Options(1)
	options.NeedLeaderElection = new(false)
	return o.keys.Controller(mgr, 1).WithOptions(options)
}

// becomeLeader is called when this replica is elected. It starts a pass, which writes the statuses.
func (o *optional) becomeLeader(context.Context) error {
	o.leads.Store(true)
	o.keys.Enqueue(operator.PassKey)
	return nil
}

func (o *optional) object() *unstructured.Unstructured {
	object := &unstructured.Unstructured{}
	object.SetGroupVersionKind(autoscalingv1beta1.GroupVersion.WithKind(o.kind))
	return object
}

// decodeList returns the objects in a fixed order, so that the same ones are within a limit each time. invalid has the errors of those that
// cannot be decoded, by UID.
func decodeList[T any](list *unstructured.UnstructuredList, limits []string) (items []T, invalid map[types.UID]error) {
	slices.SortFunc(list.Items, func(a, b unstructured.Unstructured) int {
		return cmp.Or(cmp.Compare(a.GetNamespace(), b.GetNamespace()), cmp.Compare(a.GetName(), b.GetName()))
	})
	items = make([]T, len(list.Items))
	invalid = map[types.UID]error{}
	for i, u := range list.Items {
		invalid[u.GetUID()] = decode(u.Object, limits, &items[i])
	}
	return items, invalid
}

// decode converts as much of an object as it can. It bounds the quantities at the path limits first, as a large exponent would take hours to
// parse.
func decode(object map[string]any, limits []string, into any) (invalid error) {
	field, _, _ := unstructured.NestedFieldNoCopy(object, limits...)
	quantities, _ := field.(map[string]any)
	for _, name := range slices.Sorted(maps.Keys(quantities)) {
		text := strings.TrimSpace(fmt.Sprint(quantities[name]))
		quantity, err := fleetv1alpha1.ParseQuantity(text)
		if err != nil {
			invalid = fmt.Errorf("%s[%q]: %q: %w", strings.Join(limits, "."), name, text, err)
		}
		quantities[name] = quantity.AsDec().String()
	}
	data, err := json.Marshal(object)
	return cmp.Or(invalid, err, json.Unmarshal(data, into))
}

// patchStatus writes the difference between two versions of an object, if this replica is the leader.
func (o *optional) patchStatus(ctx context.Context, before, after client.Object) error {
	if !o.leads.Load() || apiequality.Semantic.DeepEqual(before, after) {
		return nil
	}
	response := o.object() // it may not be possible to decode it
	response.SetNamespace(after.GetNamespace())
	response.SetName(after.GetName())
	patch, err := client.MergeFrom(before).Data(after)
	if err == nil {
		err = o.GetClient().Status().Patch(ctx, response, client.RawPatch(types.MergePatchType, patch))
	}
	if client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("writing the status of %s %s: %w", o.kind, client.ObjectKeyFromObject(after), err)
	}
	return nil
}

// specProblem returns the message of a condition for an invalid object.
func specProblem(err error) string {
	if invalid, ok := errors.AsType[*podneeds.FieldError](err); ok {
		return operator.Truncate("spec." + invalid.Error())
	}
	return operator.Truncate(err.Error())
}
