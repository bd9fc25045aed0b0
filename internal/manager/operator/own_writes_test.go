package operator

import (
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// A write is awaited until it is in the cache, but not forever: an object that was created and deleted may never appear.
func TestOwnWritesAreAwaited(t *testing.T) {
	node := func(uid types.UID, version string) *corev1.Node {
		return &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "n", UID: uid, ResourceVersion: version}}
	}
	wrote := func(u *OwnWrites) { u.Wrote(node("1", "10")) }
	deleted := func(u *OwnWrites) { u.Deleted(node("1", "10")) }
	for name, test := range map[string]struct {
		write  func(*OwnWrites)
		cached client.Object
		after  time.Duration
		want   time.Duration
	}{
		"nothing was written":             {func(*OwnWrites) {}, node("1", "9"), 0, 0},
		"an older version":                {wrote, node("1", "9"), 0, ownWriteTimeout},
		"the written version":             {wrote, node("1", "10"), 0, 0},
		"a later version":                 {wrote, node("1", "11"), 0, 0},
		"no object":                       {wrote, nil, time.Second, ownWriteTimeout - time.Second},
		"no object after the timeout":     {wrote, nil, ownWriteTimeout, 0},
		"the deleted object":              {deleted, node("1", "10"), 0, ownWriteTimeout},
		"no object after a deletion":      {deleted, nil, 0, 0},
		"a new object with the same name": {deleted, node("2", "12"), 0, 0},
		"an invalid version":              {wrote, node("1", "x"), 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				u := &OwnWrites{}
				test.write(u)
				time.Sleep(test.after) // on the fake clock of synctest
				if got := u.Wait("n", test.cached); got != test.want {
					t.Errorf("it waits for %s, want %s", got, test.want)
				}
				if _, remembered := u.writes.Load("n"); remembered != (test.want > 0) {
					t.Errorf("the write is remembered: %v", remembered)
				}
			})
		})
	}
}
