package shares

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
)

func randomHolders(r *rand.Rand) (all holders, queues []string) {
	options := func(nominal int64, parents ...kueue.CohortReference) (out []holderOption) {
		if r.IntN(5) == 0 {
			out = append(out, fixed)
		}
		parent := parents[r.IntN(len(parents))]
		if parent == "" {
			return out
		}
		if r.IntN(3) == 0 {
			out = append(out, lends(r.Int64N(nominal+1)))
		}
		if r.IntN(3) == 0 {
			out = append(out, borrows(r.Int64N(8)))
		}
		return append(out, in(parent))
	}
	for i := range 1 + r.IntN(4) {
		name := fmt.Sprint("q", i)
		nominal := r.Int64N(24)
		own := options(nominal, "", "top", "top", "team", "named")
		for _, option := range []holderOption{preempts, reclaims, strict} {
			if r.IntN(4) == 0 {
				own = append(own, option)
			}
		}
		all = append(all, queue(name, nominal, own...))
		queues = append(queues, name)
	}
	return append(all, cohort("team", r.Int64N(8), options(30, "", "top")...), cohort("top", r.Int64N(8), options(0, "")...)), queues
}

// kueueModel follows Kueue's own rules for the quota of a cohort, and shares no code with tree.
type kueueModel struct {
	objects []client.Object
	// used is by ClusterQueue.
	used map[string]int64
}

// find returns the parent and the quota of a ClusterQueue or a Cohort.
func (m kueueModel) find(name string) (parent string, quota kueue.ResourceQuota) {
	for _, object := range m.objects {
		if object.GetName() != name {
			continue
		}
		if c, is := object.(*kueue.Cohort); is {
			return string(c.Spec.ParentName), *quotaIn(object)
		}
		return string(object.(*kueue.ClusterQueue).Spec.CohortName), *quotaIn(object)
	}
	return "", quota
}

func (m kueueModel) subtree(name string) (quota, usage, guaranteed int64) {
	_, own := m.find(name)
	quota = own.NominalQuota.Value()
	usage = m.used[name]
	for _, child := range m.objects {
		if parent, _ := m.find(child.GetName()); parent == name {
			q, u, g := m.subtree(child.GetName())
			quota += q - g
			usage += max(u-g, 0)
		}
	}
	if own.LendingLimit != nil {
		guaranteed = max(quota-own.LendingLimit.Value(), 0)
	}
	return quota, usage, guaranteed
}

func (m kueueModel) available(name string) int64 {
	parent, own := m.find(name)
	quota, usage, guaranteed := m.subtree(name)
	if parent == "" {
		return quota - usage
	}
	fromParent := m.available(parent)
	if own.BorrowingLimit != nil {
		fromParent = min(fromParent, quota-guaranteed-max(usage-guaranteed, 0)+own.BorrowingLimit.Value())
	}
	return max(guaranteed-usage, 0) + fromParent
}

// faultOf returns what is wrong with a lowered object; empty if nothing is.
func faultOf(owner *QuotaOwner, lowered client.Object) string {
	was := quotaIn(owner.Object)
	is := quotaIn(lowered)
	_, isQueue := lowered.(*kueue.ClusterQueue)
	restored, err := Written(lowered)
	switch {
	case !owner.Follows && !equality.Semantic.DeepEqual(owner.Object, lowered):
		return "it has changed without the opt-in"
	case is.NominalQuota.Cmp(was.NominalQuota) > 0, is.LendingLimit != nil && is.LendingLimit.Cmp(*was.LendingLimit) > 0:
		return "it is above the written numbers"
	case is.NominalQuota.Sign() < 0, is.LendingLimit != nil && is.LendingLimit.Sign() < 0:
		return "Kueue refuses a negative number"
	case isQueue && is.LendingLimit != nil && is.LendingLimit.Cmp(is.NominalQuota) > 0:
		return "Kueue refuses a lendingLimit above the nominalQuota"
	case err != nil || !equality.Semantic.DeepEqual(owner.Object, restored):
		return fmt.Sprintf("it is restored as %s, with error %v", numbers(restored), err)
	}
	return ""
}

func TestRandomClusters(t *testing.T) {
	const seeds = 20000
	carried := 0
	for seed := range uint64(seeds) {
		r := rand.New(rand.NewPCG(seed, 0))
		all, queues := randomHolders(r)
		written := kueueModel{used: map[string]int64{}}
		for _, owner := range all {
			written.objects = append(written.objects, owner.Object)
		}
		supply := r.Int64N(40)
		free := supply
		var others jobs
		for i := range r.IntN(5) {
			name := queues[r.IntN(len(queues))]
			pods := 1 + r.Int32N(10)
			if int64(pods) > min(free, written.available(name)) {
				continue
			}
			free -= int64(pods)
			written.used[name] += int64(pods)
			others = append(others, job(fmt.Sprint("other-", i), name, pods, runs))
		}
		name := queues[r.IntN(len(queues))]
		pods := 1 + r.Int64N(12)
		result := Divide(inputOf(supply, all, append(others, job("new", name, int32(pods), aged(time.Duration(r.IntN(10))*time.Minute)))))

		lowered := kueueModel{used: written.used}
		var changes []string
		var granted int64
		// Limits hold as with a fixed quota. Policies allow more quota than supply.
		var limits, policies bool
		for _, owner := range all {
			object := Lower(owner.Object, result.Quotas[owner])
			lowered.objects = append(lowered.objects, object)
			parent, quota := written.find(object.GetName())
			changes = append(changes, fmt.Sprintf("%s in %q, borrows %v: %s to %s", object.GetName(), parent, quota.BorrowingLimit, numbers(owner.Object), numbers(object)))
			limits = limits || quota.BorrowingLimit != nil || quota.LendingLimit != nil
			policies = policies || owner.tree.preempts || owner.queue().QueueingStrategy == kueue.StrictFIFO
			if owner.Follows {
				granted += quotaIn(object).NominalQuota.Value()
			}
			if fault := faultOf(owner, object); fault != "" {
				t.Fatalf("seed %d: %s: %s", seed, changes[len(changes)-1], fault)
			}
		}
		if granted > supply && !policies {
			t.Fatalf("seed %d: %d are granted of %d\n%s", seed, granted, supply, strings.Join(changes, "\n"))
		}
		if limits || pods > free || pods > written.available(name) {
			continue
		}
		carried++
		if lowered.available(name) < pods {
			t.Fatalf("seed %d: %d pods in %s get no quota, although %d of %d machines are free; reserved: %v\n%s",
				seed, pods, name, free, supply, written.used, strings.Join(changes, "\n"))
		}
	}
	if carried < seeds/16 {
		t.Errorf("only %d of %d workloads have machines and written quota", carried, seeds)
	}
}
