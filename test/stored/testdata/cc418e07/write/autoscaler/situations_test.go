package autoscaler

import (
	"context"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
)

// TestWriteFixturesOfSituations writes a state of the cluster east for each situation that needs version 4 of the record.
func TestWriteFixturesOfSituations(t *testing.T) {
	for name, play := range map[string]func(*testing.T) *world{
		"adopted":          playAdopted,
		"expired":          func(t *testing.T) *world { return playExpired(t, small(9)) },
		"template":         func(t *testing.T) *world { return playTemplate(t, small(9)) },
		"outdated":         func(t *testing.T) *world { return playOutdated(t, small(9)) },
		"no-room":          playNoRoom,
		"unready":          playUnready,
		"renewed-expired":  func(t *testing.T) *world { return playExpired(t, onePrepaid()) },
		"renewed-template": func(t *testing.T) *world { return playTemplate(t, onePrepaid()) },
		"renewed-outdated": func(t *testing.T) *world { return playOutdated(t, onePrepaid()) },
		"retried":          playRefused,
	} {
		t.Run(name, func(t *testing.T) {
			w := play(t)
			saved, err := w.store.Load(t.Context(), nil)
			must(t, err)
			if got := saved.Records[0].Version; got != 4 {
				t.Fatalf("the record has version %d, want 4\n%s", got, strings.Join(w.notes, "\n"))
			}
			writeBucket(t, filepath.Join("situations", name), w.bucket)
		})
	}
}

func onePrepaid() provider.Offering {
	o := small(1)
	o.Prepaid = true
	return o
}

// holdReplacements keeps new machines from coming, and drains from beginning.
func (w *world) holdReplacements() {
	w.cloud.Latency = time.Hour
	w.operator("east").refuse = func(string) string { return "its pods fit on no other node" }
}

// oneMachine returns a cluster with one machine, whose replacement does not finish. A prepaid machine stays in its drain.
func oneMachine(t *testing.T, policy Policy, o provider.Offering) *world {
	w := newWorld(t, policy, o)
	w.active("east", 1)
	if o.Prepaid {
		w.operator("east").slow = true
	} else {
		w.holdReplacements()
	}
	return w
}

func playAdopted(t *testing.T) *world {
	w := newWorld(t, testPolicy())
	w.longRunning(1)
	w.operator("east").joins = func(string) bool { return false }
	w.demand("east")
	w.advance(35 * time.Second)
	return w
}

func playExpired(t *testing.T, o provider.Offering) *world {
	policy := testPolicy()
	policy.ExpireAfter = 5 * time.Minute
	w := oneMachine(t, policy, o)
	w.advance(policy.ExpireAfter - w.clock.Since(epoch) + 15*time.Second)
	return w
}

func playTemplate(t *testing.T, o provider.Offering) *world {
	o.Template = "image-1"
	w := oneMachine(t, testPolicy(), o)
	o.Template = "image-2"
	w.cloud.SetOfferings(o)
	w.advance(15 * time.Second)
	return w
}

func playOutdated(t *testing.T, o provider.Offering) *world {
	w := oneMachine(t, testPolicy(), o)
	id, east := w.existing()[0], w.operator("east")
	east.standing = map[string]map[string]int32{id: {east.needs[0].ID: 1}}
	w.edit().outdate(w, id)
	w.advance(15 * time.Second)
	return w
}

func playNoRoom(t *testing.T) *world {
	w := newDaemonWorld(t)
	w.holdReplacements()
	w.run(40 * time.Second)
	return w.world
}

func playUnready(t *testing.T) *world {
	policy := testPolicy()
	policy.UnreadyAfter = time.Minute
	w := oneMachine(t, policy, small(9))
	w.refuseCalls()
	w.report(w.operator("east"), Observation{ID: w.existing()[0], State: ObservedRegistered})
	w.advance(policy.UnreadyAfter + 5*time.Second)
	return w
}

func playRefused(t *testing.T) *world {
	w := newWorld(t, testPolicy(), small(9))
	w.refuseCalls()
	w.demand("east", cpuNeed(16, 1))
	w.advance(time.Second)
	w.demand("east", cpuNeed(8, 2)) // the record is saved again, now with the refusal
	w.advance(time.Second)
	return w
}

// refuseCalls restarts the autoscaler with a provider that refuses to launch and to terminate.
func (w *world) refuseCalls() {
	w.wrap = func(p provider.Interface) provider.Interface { return refusingAll{p} }
	w.start()
}

type refusingAll struct{ provider.Interface }

func (refusingAll) Launch(context.Context, ...provider.Request) error { return errRefused }
func (refusingAll) Terminate(context.Context, provider.Ref) error     { return errRefused }
