package nomination

import (
	"time"

	"github.com/drover-sh/drover/internal/base/backoff"
)

// Clearing is the last nomination of a pod that the scheduler has cleared. It does so whenever it fails to schedule the pod, and each change
// makes it retry other pods. Therefore the nomination is written again at once only the first time, and then with back-off.
type Clearing struct {
	Node      string
	notBefore time.Time
	repeats   int
}

// Record records that the scheduler has cleared the nomination for a node.
func (c *Clearing) Record(node string, now time.Time) {
	const (
		base = 100 * time.Millisecond
		most = 30 * time.Second
	)
	if c.Node != node {
		*c = Clearing{Node: node, notBefore: now}
		return
	}
	c.notBefore = now.Add(backoff.Doubled(base, c.repeats, most))
	c.repeats++
}

// Wait returns how long it takes until the pod may be nominated for a node.
func (c *Clearing) Wait(node string, now time.Time) time.Duration {
	if c.Node != node || !now.Before(c.notBefore) {
		return 0
	}
	return c.notBefore.Sub(now)
}

// Reset ends the back-off.
func (c *Clearing) Reset() {
	c.notBefore = time.Time{}
	c.repeats = 0
}

// Starts follows planned nodes while they start. The zero value is ready to use.
type Starts struct {
	taints map[string]int // by node
}

// Changed reports whether a node has registered, or gained or lost a taint, since the last call. That makes the scheduler try pending pods, so the
// caller resets their back-off. Otherwise it would grow with each node of a burst, and no pod would be nominated when its own is Ready.
func (s *Starts) Changed(nodes []*Node) (changed bool) {
	before := s.taints
	s.taints = map[string]int{}
	for _, node := range nodes {
		if node.Exists {
			taints, known := before[node.Name]
			s.taints[node.Name] = node.TaintsNow
			changed = changed || !known || taints != node.TaintsNow
		}
	}
	return changed
}
