package store

import (
	"context"
	"errors"
	"strings"
	"testing"

	"gocloud.dev/blob/memblob"

	"github.com/drover-sh/drover/internal/base/blobstore"
)

// failingAt returns a store whose request with this number fails, and the number of its requests.
func failingAt(b *blobstore.Bucket, number int) (*Store, *int) {
	requests := 0
	return watchedBucket{b, func(_ []byte, do func() error) error {
		requests++
		if requests == number {
			return errFault
		}
		return do()
	}}.store(), &requests
}

func TestAFailedRequestIsNotReportedAsDamage(t *testing.T) {
	b := blobstore.New(memblob.OpenBucket(nil))
	must(0, smallStore(b).SaveRecord(t.Context(), newCluster(1, 12, 15, 2).record()))
	held := 0
	for number := 1; ; number++ {
		s, requests := failingAt(b, number)
		saved, _ := s.Load(t.Context(), nil)
		if *requests < number {
			break
		}
		if err := saved.Corrupt["east"]; err != nil {
			held++
			if !errors.Is(err, ErrNotLoaded) || strings.Contains(err.Error(), "remove") {
				t.Errorf("request %d: %v", number, err)
			}
		}
		if again := must(s.Load(t.Context(), nil)); len(again.Records) != 1 {
			t.Errorf("request %d: the next load fails: %v", number, again.Corrupt)
		}
	}
	if held < 3 {
		t.Errorf("%d failures held the cluster, want those of two reads and a write", held)
	}
}

func TestDamageIsReportedWithAdvice(t *testing.T) {
	for name, readErr := range map[string]error{"in the text": nil, "in the driver's form": blobstore.DamagedError{Err: errFault}} {
		b := blobstore.New(memblob.OpenBucket(nil))
		must(0, b.Write(t.Context(), recordPrefix+"east.json", []byte("{")))
		s := newStore(b)
		if readErr != nil {
			s.state = unreadable{b, readErr}
		}
		err := must(s.Load(t.Context(), nil)).Corrupt["east"]
		if err == nil || errors.Is(err, ErrNotLoaded) || !strings.Contains(err.Error(), "restore or remove it") {
			t.Errorf("%s: got the error %v", name, err)
		}
	}
}

type unreadable struct {
	stateBucket
	err error
}

func (u unreadable) Read(context.Context, string) ([]byte, bool, error) { return nil, false, u.err }

func TestCheckNeedsEachKindOfRequestAndLeavesNothing(t *testing.T) {
	b := blobstore.New(memblob.OpenBucket(nil))
	for i, request := range []string{"list", "create", "delete"} {
		s, _ := failingAt(b, i+1)
		if err := s.Check(t.Context()); !errors.Is(err, errFault) {
			t.Errorf("without %s: got the error %v", request, err)
		}
	}
	must(0, newStore(b).Check(t.Context()))
	for key := range b.List(t.Context(), "", 0) {
		t.Errorf("%s is left", key)
	}
}
