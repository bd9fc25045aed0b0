package autoscaler

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/store"
	"github.com/drover-sh/drover/internal/capacity/devices"
)

// situation is a machine's state with the fields that version 4 of the record adds.
type situation struct {
	State                     machine.State
	Kind, Detail              string
	Renewed, Adopted, Retried bool
}

// storedSituation returns a store with a state of release cc418e07.
func storedSituation(t *testing.T, name string) *store.Store {
	t.Helper()
	return bucketWith(t, filepath.Join(fixtures, "cc418e07", "situations", name))
}

// situation returns the first machine of the cluster east that has a field of version 4.
func (w *world) situation() (id string, found situation) {
	w.t.Helper()
	for _, m := range w.engine().Record("east").Machines {
		found = situation{m.State, string(m.Replacement.Kind), m.Replacement.Detail, m.Renewed, m.Adopted, m.Retried}
		if found != (situation{State: m.State}) {
			return m.ID, found
		}
	}
	w.t.Fatal("no machine has a field of version 4")
	return "", situation{}
}

func TestTheSituationsOfAReleaseAreKept(t *testing.T) {
	const (
		expired  = "it is older than 5m0s"
		template = "it was created from image-1, and the offering now has image-2"
		outdated = "its image has changed"
	)
	for name, want := range map[string]situation{
		"adopted":          {State: machine.Launched, Adopted: true},
		"retried":          {State: machine.Requested, Retried: true},
		"expired":          {State: machine.Active, Kind: "Expired", Detail: expired},
		"template":         {State: machine.Active, Kind: "Template", Detail: template},
		"outdated":         {State: machine.Active, Kind: "Outdated", Detail: outdated},
		"no-room":          {State: machine.Active, Kind: "NoRoom", Detail: "it has no room for the pod of a DaemonSet"},
		"unready":          {State: machine.Terminating, Kind: "Unready", Detail: "its Node has not been Ready for 1m0s"},
		"renewed-expired":  {State: machine.Reclaiming, Kind: "Expired", Detail: expired, Renewed: true},
		"renewed-template": {State: machine.Reclaiming, Kind: "Template", Detail: template, Renewed: true},
		"renewed-outdated": {State: machine.Reclaiming, Kind: "Outdated", Detail: outdated, Renewed: true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, testPolicy())
			w.store = storedSituation(t, name)
			for _, when := range []string{"as it is loaded", "after a save and a restart"} {
				w.start()
				_, got := w.situation()
				if diff := cmp.Diff(want, got); diff != "" {
					t.Errorf("the machine %s (-want +got):\n%s", when, diff)
				}
				if err := w.store.SaveRecord(t.Context(), w.engine().Record("east")); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}

// Neither the policy nor the offering gives a reason for these replacements any more. Only the record does.
func TestTheReplacementsOfAReleaseAreFinished(t *testing.T) {
	prepaid := small(1)
	prepaid.Prepaid = true
	for name, sold := range map[string]provider.Offering{
		"expired": small(9), "template": small(9), "unready": small(9),
		"renewed-expired": prepaid, "renewed-template": prepaid, "renewed-outdated": prepaid,
	} {
		t.Run(name, func(t *testing.T) {
			w := resume(t, storedSituation(t, name), sold)
			old, _ := w.situation()
			w.advance(2 * time.Minute)
			w.want("east", states{machine.Active: 1})
			if got := w.existing(); len(got) != 1 || got[0] == old {
				t.Errorf("the cloud has %v, want one machine in place of %s\n%s", got, old, strings.Join(w.notes, "\n"))
			}
		})
	}
}

func TestAMachineThatAReleaseHasAdoptedIsNotTerminatedForBeingLate(t *testing.T) {
	w := resume(t, storedSituation(t, "adopted"), small(9))
	want := w.longRunning(1)
	w.operator("east").joins = func(string) bool { return false }
	w.advance(3 * w.policy.RegistrationDeadline)
	w.want("east", states{machine.Launched: 1})
	if got := w.existing(); !slices.Equal(got, want) {
		t.Errorf("the cloud has %v, want %v", got, want)
	}
}

func TestARefusedLaunchIsRepeatedWithoutTheQueue(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(filepath.Join(dir, "v1"), os.DirFS(filepath.Join(fixtures, "cc418e07", "situations", "retried", "v1"))); err != nil {
		t.Fatal(err)
	}
	w := resume(t, bucketWith(t, dir), small(9))
	refused, _ := w.situation()
	w.advance(time.Minute)
	if got := w.existing(); !slices.Equal(got, []string{refused}) {
		t.Errorf("the cloud has %v, want %s\n%s", got, refused, strings.Join(w.notes, "\n"))
	}
}

// situationOfVersion5 returns a store with a state of release b2a0407a.
func situationOfVersion5(t *testing.T, name string) *store.Store {
	t.Helper()
	return bucketWith(t, filepath.Join(fixtures, "b2a0407a", "situations", name))
}

func hasLearnedOneGPU(r *checkpoint.Record) bool {
	if len(r.Devices) != 1 || len(r.DeviceTemplates) != 1 {
		return false
	}
	pools, err := devices.Unpack(r.DeviceTemplates[0].Packed)
	return err == nil && len(pools) == 1 && pools[0].Driver == "gpu.example.com" && len(pools[0].Devices) == 1
}

func TestTheSituationsOfVersion5AreKept(t *testing.T) {
	// The release has written all times in its first ten minutes.
	early := func(at time.Time) bool { return at.After(epoch) && at.Before(epoch.Add(10*time.Minute)) }
	for name, kept := range map[string]func(*checkpoint.Record) bool{
		"found":         func(r *checkpoint.Record) bool { return r.Machines[0].Found },
		"closed":        func(r *checkpoint.Record) bool { return r.Machines[0].Closed && early(r.Machines[0].TurnSince) },
		"outage":        func(r *checkpoint.Record) bool { return early(r.Machines[0].OutageSince) },
		"other-cluster": func(r *checkpoint.Record) bool { return early(r.MovedAt) },
		"devices":       hasLearnedOneGPU,
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, testPolicy())
			w.store = situationOfVersion5(t, name)
			w.clock.Step(time.Hour)
			for _, when := range []string{"as it is loaded", "after a save and a restart"} {
				w.start()
				record := w.engine().Record("east")
				if !kept(record) {
					text, _ := json.Marshal(record)
					t.Errorf("the record %s lacks the situation: %s", when, text)
				}
				if err := w.store.SaveRecord(t.Context(), record); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}
