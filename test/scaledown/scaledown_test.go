package scaledown

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"
)

const (
	seeds = 2
	// closeToBound is a ratio of the price to its lower bound. One run in ten ends above it, by chance (seeds 0 to 19, 500 and 2,000 pods).
	closeToBound = 1.15
	// mostDear is how many of the six runs may end above it. At least one run of each size has to end below it.
	mostDear = 2
	// farFromBound fails in any run. The worst of those 40 runs ends at 1.47.
	farFromBound = 1.7
)

// Most pods are deleted at random, so that hardly any machine becomes empty. After five minutes, the price is close to the lower
// bound in most runs. In all runs, each pod has moved at most once, and was pending at most for the start of a node. In the next hour,
// nothing is launched, reclaimed or evicted.
func TestScaleDown(t *testing.T) {
	var mutex sync.Mutex
	dear := map[int][]string{} // by the number of pods
	t.Run("run", func(t *testing.T) {
		for _, pods := range []int{500, 2000, 5000} {
			for seed := range uint64(seeds) {
				name := fmt.Sprintf("%d pods, seed %d", pods, seed)
				t.Run(name, func(t *testing.T) {
					t.Parallel()
					if ratio := scaleDown(t, pods, seed); ratio > closeToBound {
						mutex.Lock()
						defer mutex.Unlock()
						dear[pods] = append(dear[pods], fmt.Sprintf("%s: %.3f", name, ratio))
					}
				})
			}
		}
	})
	var all []string
	for pods, runs := range dear {
		all = append(all, runs...)
		if len(runs) == seeds {
			t.Errorf("with %d pods, no run ends close to the bound", pods)
		}
	}
	slices.Sort(all)
	t.Logf("above %v times the bound: %q", closeToBound, all)
	if len(all) > mostDear {
		t.Errorf("%d runs do not end close to the bound, want at most %d", len(all), mostDear)
	}
}

// scaleDown checks one run, and returns the ratio of its price to the bound.
func scaleDown(t *testing.T, pods int, seed uint64) float64 {
	c := newCluster(t, seed)
	c.create(pods)
	c.run(3 * time.Minute)
	c.remove(0.7)
	for _, p := range c.pods {
		p.wait = 0
	}
	c.run(5 * time.Minute)
	t.Log(c.status())
	ratio := c.price() / c.bound()
	if ratio > farFromBound {
		t.Errorf("the machines cost %.2f times the bound, want at most %v", ratio, farFromBound)
	}
	for _, p := range c.pods {
		if p.node == nil || len(p.moves) > 1 || p.wait > launchTime {
			t.Errorf("pod %s was evicted from %v, waited for %s, is on a node: %v", p.object.Name, p.moves, p.wait, p.node != nil)
		}
	}
	launched, reclaimed, evictions := c.launched, c.reclaimed, c.evictions
	c.run(time.Hour)
	if c.launched != launched || c.reclaimed != reclaimed || c.evictions != evictions {
		t.Errorf("with constant demand, %d machines were launched, %d reclaimed, and %d pods evicted", c.launched-launched,
			c.reclaimed-reclaimed, c.evictions-evictions)
	}
	if t.Failed() || ratio > closeToBound {
		for _, line := range c.log {
			t.Log(line)
		}
	}
	return ratio
}
