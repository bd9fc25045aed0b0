package adoption

import (
	"maps"
	"strconv"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
)

// podCounts has the numbers of all Pods that were ever created. A state cannot show a surplus Pod that the operator has deleted again.
type podCounts struct {
	mu     sync.Mutex
	counts map[string]map[string]int // by namespace and generateName
}

// countPods counts the Pods that are created until the test ends.
func (c *cluster) countPods() *podCounts {
	c.t.Helper()
	ctx := c.t.Context()
	pods, err := cache.New(c.plane.Config(), cache.Options{})
	if err != nil {
		c.t.Fatal(err)
	}
	informer, err := pods.GetInformer(ctx, &corev1.Pod{})
	if err != nil {
		c.t.Fatal(err)
	}
	p := &podCounts{counts: map[string]map[string]int{}}
	if _, err := informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{AddFunc: p.add}); err != nil {
		c.t.Fatal(err)
	}
	go func() { _ = pods.Start(ctx) }() // fails only if it is called twice
	if !pods.WaitForCacheSync(ctx) {
		c.t.Fatal("the Pods were not listed")
	}
	return p
}

func (p *podCounts) add(obj any) {
	pod := obj.(*corev1.Pod)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.counts[pod.Namespace] == nil {
		p.counts[pod.Namespace] = map[string]int{}
	}
	p.counts[pod.Namespace][pod.GenerateName]++
}

func (p *podCounts) in(namespace string) map[string]int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return maps.Clone(p.counts[namespace])
}

// inEachCopy repeats the counts for each copy, with its number instead of $N.
func inEachCopy(counts map[string]int) map[string]int {
	all := map[string]int{}
	for name, count := range counts {
		for n := range copies {
			all[strings.ReplaceAll(name, "$N", strconv.Itoa(n))] = count
		}
	}
	return all
}
