package scaledown

import (
	"fmt"
	"testing"
	"time"
)

// Most pods are deleted at random, so that hardly any machine becomes empty. After five minutes, the price is close to the lower
// bound. Each pod has moved at most once, and was pending at most for the start of a node. In the next hour, nothing is launched,
// reclaimed or evicted.
func TestScaleDown(t *testing.T) {
	for _, pods := range []int{500, 2000, 5000} {
		for seed := range uint64(2) {
			t.Run(fmt.Sprintf("%d pods, seed %d", pods, seed), func(t *testing.T) {
				t.Parallel()
				c := newCluster(t, seed)
				c.create(pods)
				c.run(3 * time.Minute)
				c.remove(0.7)
				for _, p := range c.pods {
					p.wait = 0
				}
				c.run(5 * time.Minute)
				t.Log(c.status())
				if price, bound := c.price(), c.bound(); price > 1.15*bound {
					t.Errorf("the machines cost %.2f, want at most 1.15 × %.2f", price, bound)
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
				if t.Failed() {
					for _, line := range c.log {
						t.Log(line)
					}
				}
			})
		}
	}
}
