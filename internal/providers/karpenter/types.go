package karpenter

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/providers/karpenter/ec2"
)

// instanceTypes knows what each node class can launch: on AWS from the class and Karpenter's prices, elsewhere from the offerings file.
type instanceTypes struct {
	*watches
	prices *prices
	// retries: old stock-outs count as available. That is not for the NodePools of Karpenter, as pods would wait for these.
	retries bool
	last    map[configv1alpha1.NodeClassReference]*classTypes
}

// classTypes is the result for a node class. It is the same pointer until something changes.
type classTypes struct {
	// class and market are what it was made from.
	class     *unstructured.Unstructured
	market    *ec2.Market
	offerings []provider.Offering
	notes     []string
	// unknown are the offerings that only Karpenter can launch.
	unknown []provider.Offering
	// problem is why the offerings cannot be launched now. unsupported is why only Karpenter can launch them.
	problem, unsupported string
}

// of returns the instance types of a node class. It fails only if something is not listed yet.
func (t *instanceTypes) of(ctx context.Context, ref configv1alpha1.NodeClassReference) (*classTypes, error) {
	next := &classTypes{}
	last := cmp.Or(t.last[ref], &classTypes{})
	switch {
	case ref.Group == groupAWS:
		class, err := t.class(ctx, ref)
		market, marketErr := t.prices.get(t.retries)
		if err = errors.Join(err, marketErr); errors.Is(err, errNotListed) {
			return nil, err
		}
		if err == nil && class == last.class && market == last.market {
			return last, nil
		}
		if err == nil {
			next = t.onAWS(class, market)
		} else {
			next.problem = err.Error()
		}
	case t.file != nil:
		next.offerings = t.file.Offerings()
	default:
		next.problem = fmt.Sprintf("spec.template.spec.nodeClassRef.kind: %q: its instance types have to be listed in provider.karpenter.offeringsFile", ref.Kind)
	}
	if t.last[ref] != nil && next.class == nil && reflect.DeepEqual(next, last) {
		return last, nil
	}
	if t.last == nil {
		t.last = map[configv1alpha1.NodeClassReference]*classTypes{}
	}
	t.last[ref] = next
	return next, nil
}

func (t *instanceTypes) onAWS(class *unstructured.Unstructured, market *ec2.Market) *classTypes {
	config := t.config.NodePools
	settings := ec2.Settings{VMMemoryOverheadPercent: *config.VMMemoryOverheadPercent, ReservedENIs: config.ReservedENIs}
	out := &classTypes{class: class, market: market, unknown: ec2.Unknown(class, market, settings), problem: whyUnready(class),
		unsupported: ec2.Unsupported(class)}
	offerings, notes, err := ec2.Offerings(class, market, settings)
	if err != nil && out.problem == "" && condition(class, "Ready").Status == metav1.ConditionTrue {
		out.unsupported = err.Error()
		// Without an estimate of what Karpenter launches, its pods would get a second node in another NodePool.
		offerings, notes, err = ec2.Offerings(ec2.WithDefaultKubelet(class), market, settings)
	}
	if err != nil && out.problem == "" {
		out.problem = err.Error()
	}
	out.offerings = t.share(offerings)
	out.notes = slices.DeleteFunc(notes, ec2.IsAboutUnknown)
	return out
}
