package main

import (
	"errors"
	"testing"

	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/autoscaler/store"
	"github.com/drover-sh/drover/internal/base/blobstore"
)

// The tests are in this package because only the program links the drivers, which take long to compile.
func TestStateInTheBucketsOfOtherClouds(t *testing.T) {
	fake := startBucket(t) // one for all cases: Azure's driver reads its variables once
	for _, scheme := range []string{"gs", "azblob"} {
		address := scheme + "://state?prefix=" + scheme + "/"
		t.Run(scheme+": a new process takes over", func(t *testing.T) { testTakeOver(t, address) })
		t.Run(scheme+": a refusal is no missing object", func(t *testing.T) { testRefusal(t, address, fake) })
	}
}

func testTakeOver(t *testing.T, address string) {
	load := func(want int) *store.Store {
		t.Helper()
		state, err := store.Open(t.Context(), address)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = state.Close() })
		if saved, err := state.Load(t.Context(), nil); err != nil || len(saved.Records) != want {
			t.Fatalf("loaded %+v (%v), want %d records", saved, err, want)
		}
		return state
	}
	first := load(0)
	for _, cluster := range []string{"east", "north", "west", "east"} {
		if err := first.SaveRecord(t.Context(), &checkpoint.Record{Version: 1, Cluster: cluster}); err != nil {
			t.Fatal(err)
		}
	}
	load(3)
	if err := first.SaveRecord(t.Context(), &checkpoint.Record{Version: 1, Cluster: "east"}); !errors.Is(err, store.ErrLost) {
		t.Errorf("the first process saves with error %v, want %v", err, store.ErrLost)
	}
}

func testRefusal(t *testing.T, address string, fake *fakeBucket) {
	bucket, err := blobstore.Open(t.Context(), address)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = bucket.Close() }()
	defer fake.forbidden.Store(false)
	for _, forbidden := range []bool{false, true} {
		fake.forbidden.Store(forbidden)
		_, _, read := bucket.Read(t.Context(), "missing")
		_, exists := bucket.Exists(t.Context(), "missing")
		for call, err := range map[string]error{"Read": read, "Exists": exists, "Delete": bucket.Delete(t.Context(), "missing")} {
			if (err != nil) != forbidden {
				t.Errorf("forbidden is %v, and %s returns the error %v", forbidden, call, err)
			}
		}
	}
}
