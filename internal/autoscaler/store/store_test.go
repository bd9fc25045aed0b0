package store

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"gocloud.dev/blob/memblob"

	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
)

// A stored need may exceed the limits of the protocol.
func TestAStoredNeedAboveTheLimitsCostsNoOtherNeedItsPlan(t *testing.T) {
	r, err := DecodeRollUp("east", []byte(`{"clusterId":"east","session":"s","needs":[
		{"id":"long","count":1,"tolerations":[{"key":"k","value":"`+strings.Repeat("v", 100)+`"}]},
		{"id":"valid","count":2,"resources":{"cpu":"1"}}]}`))
	if err != nil || len(r.Needs) != 1 || r.Needs[0].ID != "valid" {
		t.Errorf("got %+v, %v, want the valid need", r, err)
	}
}

// newRecord returns a record that a number of grants identifies.
func newRecord(t *testing.T, grants int32) *checkpoint.Record {
	t.Helper()
	r, err := checkpoint.Decode("east", fmt.Appendf(nil, `{"version":1,"cluster":"east","grants":[{"count":%d}]}`, grants))
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// A process that has lost a cluster can no longer save its state, even if it had not saved anything.
func TestAnEarlierOwnerCannotSave(t *testing.T) {
	ctx := t.Context()
	bucket := memblob.OpenBucket(nil)
	defer func() { _ = bucket.Close() }()
	save := func(s *Store, grants int32, want error) {
		t.Helper()
		if err := s.SaveRecord(ctx, newRecord(t, grants)); !errors.Is(err, want) {
			t.Fatalf("got %v, want %v", err, want)
		}
	}
	load := func(s *Store, want int32) {
		t.Helper()
		saved, err := s.Load(ctx, func(cluster string) bool { return cluster == "east" })
		if err != nil || len(saved.Records) != 1 || saved.Records[0].Grants[0].Count != want {
			t.Fatalf("loaded %v, %v, want %d grants", saved.Records, err, want)
		}
	}
	first := New(bucket)
	second := New(bucket)
	save(first, 1, nil)
	save(second, 2, ErrLost)
	load(second, 1)
	save(first, 3, ErrLost)
	save(second, 4, nil)
	save(second, 5, nil)
	load(first, 5)
	save(second, 6, ErrLost)
	for range 3 {
		save(first, 5, nil)
		save(second, 6, ErrLost)
	}

	// A write whose response was lost does not count as that of another owner.
	first.object(recordPrefix, "east").version--
	save(first, 7, nil)
	load(second, 7)
	if saved, err := second.Load(ctx, func(string) bool { return false }); err != nil || len(saved.Records) != 0 {
		t.Errorf("loaded %v, %v, want nothing of other clusters", saved.Records, err)
	}
}

// State may be copied from object storage to a directory.
func TestStateCanBeCopiedToADirectory(t *testing.T) {
	ctx := t.Context()
	address := "file://" + t.TempDir()
	open := func(want int32) *Store {
		t.Helper()
		store, err := Open(ctx, address)
		if err != nil {
			t.Fatal(err)
		}
		saved, err := store.Load(ctx, nil)
		if err != nil || (want > 0 && (len(saved.Records) != 1 || saved.Records[0].Grants[0].Count != want)) {
			t.Fatalf("loaded %v, %v, want %d grants", saved.Records, err, want)
		}
		return store
	}
	store := open(0)
	if err := store.bucket.Write(ctx, "v1/machines/east/000000000007.json", []byte(`{"version":1,"cluster":"east","grants":[{"count":7}]}`)); err != nil {
		t.Fatal(err)
	}
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}
	store = open(7)
	if err := store.SaveRecord(ctx, newRecord(t, 8)); err != nil {
		t.Fatal(err)
	}
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}
	if err := open(8).Close(); err != nil {
		t.Fatal(err)
	}
}

func TestACorruptObjectIsNamed(t *testing.T) {
	ctx := t.Context()
	for _, key := range []string{"v1/machines/east.json", "v1/rollups/east.json"} {
		for name, content := range map[string]string{"half": `{"version":1,`, "other": `{"version":7,"needs":[{"count":-1}]}`} {
			t.Run(key+" "+name, func(t *testing.T) {
				bucket := memblob.OpenBucket(nil)
				defer func() { _ = bucket.Close() }()
				if err := bucket.WriteAll(ctx, key, []byte(content), nil); err != nil {
					t.Fatal(err)
				}
				saved, err := New(bucket).Load(ctx, nil)
				if err != nil {
					t.Fatal(err)
				}
				if err := saved.Corrupt["east"]; err == nil || !strings.Contains(err.Error(), key) {
					t.Errorf("got error %v, want one that names %s", err, key)
				}
			})
		}
	}
}
