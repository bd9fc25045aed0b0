package merge_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/history"
	"github.com/drover-sh/drover/test/chaos/merge"
	"github.com/drover-sh/drover/test/chaos/recording"
)

const ms = time.Millisecond

func sent(id uint64, at time.Duration, verb, session string) recording.Line {
	actor := history.Reconciler
	if session == "" {
		actor = history.User
	}
	return recording.Line{Sent: &recording.Request{
		ID: id, At: at, Actor: actor, Session: session, Verb: verb, Resource: "parents", Object: "ns/p",
	}}
}

func answered(id uint64, at time.Duration, code int, version sharding.Version) recording.Line {
	return recording.Line{Answered: &recording.Answer{ID: id, At: at, Code: code, Version: version}}
}

func did(at time.Duration, kind history.Kind) recording.Line {
	return recording.Line{Record: &history.Record{At: at, Kind: kind, Session: "a"}}
}

func change(revision int64, seen time.Duration, edit func(*merge.Change)) merge.Change {
	l := merge.Change{
		Revision: revision, Seen: seen, Name: "ns/p", Resource: "parents",
		Object: &merge.Object{VN: 1, Labelled: true, Digest: "d"},
	}
	if edit != nil {
		edit(&l)
	}
	return l
}

func created(l *merge.Change) { l.Created = true }
func deleted(l *merge.Change) { l.Deleted = true }
func unlabelled(l *merge.Change) {
	l.Created = true
	l.Object.Labelled = false
}

func slice(session string, owned sharding.Set, draining ...sharding.Order) func(*merge.Change) {
	return func(l *merge.Change) {
		l.Object = nil
		l.Name = "ns/g.a"
		l.Resource = "virtualnodeslices"
		l.Slice = &sharding.Slice{Member: "a", Session: session, Owned: owned, Draining: draining}
	}
}

func holder(session string) func(*merge.Change) {
	return func(l *merge.Change) {
		l.Object = nil
		l.Name = "ns/g.a"
		l.Resource = "leases"
		l.Lease = &merge.Lease{Holder: session}
	}
}

// The expected lines have the time, the kind and the session of each record.
func TestHistory(t *testing.T) {
	for _, tc := range []struct {
		name    string
		files   [][]recording.Line
		changes []merge.Change
		want    []string
	}{
		{
			"a write gets the time at which it was sent",
			[][]recording.Line{{
				did(1*ms, history.Started), sent(1, 2*ms, "POST", "a"), answered(1, 5*ms, 201, "7"), did(6*ms, history.Finished),
			}},
			[]merge.Change{change(7, 9*ms, created)},
			[]string{"1ms Started a", "2ms Wrote a Reconciler 7", "6ms Finished a"},
		},
		{
			"a later request with the same response did not make the change",
			[][]recording.Line{
				{sent(1, 2*ms, "PATCH", "a"), answered(1, 3*ms, 200, "7"), sent(2, 8*ms, "PATCH", "a"), answered(2, 9*ms, 200, "7")},
				{sent(1, 6*ms, "PATCH", ""), answered(1, 7*ms, 200, "7"), did(5*ms, history.Started)},
			},
			[]merge.Change{change(7, 9*ms, nil)},
			[]string{"2ms Wrote a Reconciler 7", "5ms Started a"},
		},
		{
			"a change is not earlier than one with a lower revision",
			[][]recording.Line{{
				sent(1, 2*ms, "PUT", "a"), sent(2, 1*ms, "PUT", "b"), answered(2, 5*ms, 200, "8"), answered(1, 5*ms, 200, "7"),
			}},
			[]merge.Change{change(8, 9*ms, nil), change(7, 9*ms, nil)},
			[]string{"2ms Wrote a Reconciler 7", "2ms Wrote b Reconciler 8"},
		},
		{
			"a write without a response is found by its object",
			[][]recording.Line{{sent(1, 1*ms, "POST", "a")}},
			[]merge.Change{change(7, 9*ms, created)},
			[]string{"1ms Wrote a Reconciler 7"},
		},
		{
			"a request that was sent after the change was observed did not make it",
			[][]recording.Line{{sent(1, 10*ms, "PUT", "a")}},
			[]merge.Change{change(7, 9*ms, nil)},
			[]string{"0s Wrote  Machinery 7"},
		},
		{
			"nor did one with the same response, because it changed nothing",
			[][]recording.Line{{did(8*ms, history.Started), sent(1, 10*ms, "PATCH", ""), answered(1, 11*ms, 200, "8")}},
			[]merge.Change{change(7, 5*ms, unlabelled), change(8, 6*ms, nil)},
			[]string{"0s Wrote  User 8", "8ms Started a"},
		},
		{
			"nor did a rejected one",
			[][]recording.Line{{sent(1, 1*ms, "PUT", "a"), answered(1, 2*ms, 409, "")}},
			[]merge.Change{change(7, 9*ms, nil)},
			[]string{"0s Wrote  Machinery 7"},
		},
		{
			"the response to a deletion has no version",
			[][]recording.Line{{sent(1, 1*ms, "DELETE", ""), answered(1, 2*ms, 200, "6")}},
			[]merge.Change{change(7, 9*ms, deleted)},
			[]string{"1ms Wrote  User 7 deleted"},
		},
		{
			"a creation without a request belongs to the user",
			nil,
			[]merge.Change{change(7, 9*ms, created)},
			[]string{"0s Wrote  User 7"},
		},
		{
			"a deletion without a request belongs to the user",
			nil,
			[]merge.Change{change(7, 9*ms, deleted)},
			[]string{"0s Wrote  User 7 deleted"},
		},
		{
			"an object without a label is recorded when it gets the label",
			[][]recording.Line{{sent(1, 1*ms, "POST", ""), answered(1, 2*ms, 201, "7")}},
			[]merge.Change{change(7, 9*ms, unlabelled), change(8, 9*ms, nil)},
			[]string{"1ms Wrote  User 8"},
		},
		{
			"a write of a member is recorded without a label",
			[][]recording.Line{{sent(1, 1*ms, "POST", "a"), answered(1, 2*ms, 201, "7")}},
			[]merge.Change{change(7, 9*ms, unlabelled), change(8, 9*ms, nil)},
			[]string{"1ms Wrote a Reconciler 7", "1ms Wrote  User 8"},
		},
		{
			"the deletion of such an object is recorded, too",
			[][]recording.Line{{sent(1, 1*ms, "POST", "a"), answered(1, 2*ms, 201, "7")}},
			[]merge.Change{
				change(7, 9*ms, unlabelled),
				change(8, 9*ms, func(l *merge.Change) {
					l.Deleted = true
					l.Object.Labelled = false
				}),
			},
			[]string{"1ms Wrote a Reconciler 7", "1ms Wrote  User 8 deleted"},
		},
		{
			"an object that never had a label is not recorded",
			nil,
			[]merge.Change{
				change(7, 9*ms, unlabelled),
				change(8, 9*ms, func(l *merge.Change) {
					l.Deleted = true
					l.Object.Labelled = false
				}),
			},
			nil,
		},
		{
			"a second write of the machinery is recorded as such",
			nil,
			[]merge.Change{change(7, 9*ms, unlabelled), change(8, 9*ms, nil), change(9, 9*ms, nil)},
			[]string{"0s Wrote  User 8", "0s Wrote  Machinery 9"},
		},
		{
			"VirtualNodeSlices grant and release Virtual Nodes; draining ones are not released yet",
			nil,
			[]merge.Change{
				change(1, 0, slice("a", sharding.SetOf(1, 2))),
				change(2, 0, slice("a", sharding.SetOf(1), sharding.Order{Epoch: 2, VNs: sharding.SetOf(2)})),
				change(3, 0, slice("a", sharding.SetOf(1))),
				change(4, 0, slice("b", sharding.SetOf(1, 3))),
				change(5, 0, func(l *merge.Change) { slice("b", sharding.SetOf(1, 3))(l); l.Deleted = true }),
			},
			[]string{
				"0s Granted a 1-2", "0s Released a 2", "0s Released a 1", "0s Granted b 1,3", "0s Released b 1,3",
			},
		},
		{
			"a session ends when its Lease has another holder or none",
			nil,
			[]merge.Change{
				change(1, 0, holder("a")), change(2, 0, holder("a")), change(3, 0, holder("")), change(4, 0, holder("b")),
				change(5, 0, func(l *merge.Change) { holder("b")(l); l.Deleted = true }),
			},
			[]string{"0s SessionEnded a", "0s SessionEnded b"},
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var got []string
			for _, r := range merge.History(tc.files, tc.changes) {
				line := r.At.String() + " " + string(r.Kind) + " " + r.Session
				for _, more := range []string{string(r.Actor), string(r.Version), r.VNs.String()} {
					if more != "" {
						line += " " + more
					}
				}
				if r.Deleted {
					line += " deleted"
				}
				got = append(got, line)
			}
			if diff := cmp.Diff(tc.want, got); diff != "" {
				t.Error(diff)
			}
		})
	}
}
