// Package dra gives new nodes the devices of their offering, and tells the allocator's answers from guesses. The admission check, the
// ProvisioningRequest class and the dispatcher use it.
//
// It does no I/O and evaluates no claim: package allocation asks Kubernetes' allocator. Start reading at Offered.
package dra

import (
	"fmt"
	"strings"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/devices/allocation"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// Offered returns the devices of a new node of the template; nil without classes.
//
// Where the allocator has no answer, a node that may have the devices has them for any number of pods. A count would be too low for shares
// and partitions, and the launch that shows the devices would never start. Callers ask Guessed before they rely on such a node.
func Offered(classes *allocation.Classes, t *podneeds.Template) fit.Devices {
	if classes == nil {
		return nil
	}
	empty := allocation.OfOffering(classes, t.Devices, t.Allocatable)
	return offered{empty: empty, left: empty, oneOfSeveral: t.Summary && len(t.Devices) > 0}
}

// offered implements fit.Devices.
type offered struct {
	// empty is the node without pods, and left is the node with the pods that With has added.
	empty, left allocation.Node
	// oneOfSeveral: the template describes only one offering of a summary. The others may have any devices.
	oneOfSeveral bool
}

// guesses is like allocation.Node.Guesses.
func (o offered) guesses(p *podneeds.Profile) (guesses, possible bool) {
	guesses, possible = o.empty.Guesses(p)
	if o.oneOfSeveral && (guesses || o.empty.Room(p, 1) == 0) {
		return true, true
	}
	return guesses, possible
}

func (o offered) Covers(p *podneeds.Profile) capacity.Resources {
	covered := o.empty.Covers(p)
	if guesses, _ := o.empty.Guesses(p); !guesses {
		return covered
	}
	covered = covered.Clone()
	for name, count := range p.Devices.Counts {
		covered[name] = min(covered[name]+count, p.Resources[name])
	}
	return covered
}

func (o offered) Room(p *podneeds.Profile, most int32) int32 {
	switch guesses, possible := o.guesses(p); {
	case !guesses:
		return o.left.Room(p, most)
	case possible:
		return most
	}
	return 0
}

func (o offered) With(p *podneeds.Profile, pods int32) fit.Devices {
	o.left = o.left.With(p, pods).(allocation.Node)
	return o
}

// Guessed reports whether the node has the devices of such pods only by a guess.
func Guessed(n *fit.Node, p *podneeds.Profile) bool {
	o, isNew := n.Devices.(offered)
	if !isNew {
		return false
	}
	guesses, possible := o.guesses(p)
	return guesses && possible
}

// Serves reports whether the node has the devices for one such pod, as far as its Devices decide.
func Serves(n *fit.Node, p *podneeds.Profile) bool {
	return n.Devices == nil || n.Devices.Room(p, 1) > 0
}

// LargeEnough reports whether the node has the resources and the devices for one such pod.
func LargeEnough(n *fit.Node, p *podneeds.Profile) bool {
	return n.Counted(p).Fits(n.Free) && Serves(n, p)
}

// maxError bounds the text of the allocator's error, which may quote an expression.
const maxError = 500

// Failure returns a clause for a message if the allocator fails for such a pod on the node, and otherwise an empty string.
func Failure(n *fit.Node, p *podneeds.Profile) string {
	var err error
	switch d := n.Devices.(type) {
	case offered:
		_, err = d.empty.Try(p, 1)
	case allocation.Node:
		_, err = d.Try(p, 1)
	}
	if err == nil {
		return ""
	}
	text := strings.Join(strings.Fields(err.Error()), " ")
	return fmt.Sprintf("; its ResourceClaims cannot be evaluated: %.*s", maxError, text)
}
