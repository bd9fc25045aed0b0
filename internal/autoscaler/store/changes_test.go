package store

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gocloud.dev/blob/memblob"

	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/base/blobstore"
)

func saveWork(t testing.TB, s *Store, c *cluster) {
	t.Helper()
	if err := errors.Join(s.SaveRecord(t.Context(), c.record()), s.SaveRollUp(t.Context(), c.rollUp())); err != nil {
		t.Fatal(err)
	}
}

// meter counts the requests to a bucket in memory, and the bytes that they write.
type meter struct{ requests, bytes int }

func (m *meter) bucket(t testing.TB) watchedBucket {
	b := blobstore.New(memblob.OpenBucket(nil))
	t.Cleanup(func() { _ = b.Close() })
	return watchedBucket{b, func(data []byte, do func() error) error {
		m.requests++
		m.bytes += len(data)
		return do()
	}}
}

func TestAChangeOfOnePodStoresLessThanATwentiethOfTheState(t *testing.T) {
	var m meter
	c := newCluster(1, 2000, 1500, 10)
	b := m.bucket(t)
	s := b.store()
	saveWork(t, s, c)
	complete := m.bytes
	first := keys(t, b.Bucket)
	m = meter{}
	const changes = 150
	for i := range changes {
		c.addPod()
		if i%10 == 0 { // the pod needs a machine of a new pool
			c.addMachine().Offering += "-new"
		}
		saveWork(t, s, c)
	}
	if slices.ContainsFunc(keys(t, b.Bucket), func(key string) bool { return slices.Contains(first, key) }) {
		t.Error("a base was never replaced, so the average lacks the cost of that")
	}
	if average := m.bytes / changes; average > complete/20 {
		t.Errorf("a change stores %d bytes, want at most 1/20 of %d", average, complete)
	}
	if average := float64(m.requests) / (2 * changes); average > 3.1 {
		t.Errorf("a save takes %.2f requests, want 3, and 2 more for a new base", average)
	}
	c.wantState(t, b.store())
}

func TestTheNextProcessGoesOnWithTheBase(t *testing.T) {
	var m meter
	c := newCluster(1, 1000, 1500, 10)
	b := m.bucket(t)
	saveWork(t, b.store(), c)
	complete := m.bytes
	m = meter{}
	next := b.store()
	c.wantState(t, next)
	c.addPod()
	saveWork(t, next, c)
	if m.bytes > complete/20 {
		t.Errorf("a takeover and a change store %d bytes, want at most 1/20 of %d", m.bytes, complete)
	}
}

// readComplete takes the latest version of each object for a complete one.
func readComplete(t *testing.T, b *blobstore.Bucket) (recordErr, rollUpErr error) {
	t.Helper()
	read := func(prefix string) []byte {
		data, _, err := b.Read(t.Context(), must(newStore(b).last(t.Context(), prefix, nil))["east"].key())
		if err != nil || bytes.Contains(data, []byte("surveyed")) {
			t.Fatalf("got %s, %v, want an object without the survey", data, err)
		}
		return data
	}
	_, recordErr = checkpoint.Decode("east", read(recordPrefix))
	_, rollUpErr = DecodeRollUp("east", read(rollUpPrefix))
	return recordErr, rollUpErr
}

func TestOnlyALargeStateIsStoredAsChanges(t *testing.T) {
	eachBucket(t, "", func(t *testing.T, b *blobstore.Bucket) {
		wantComplete := func(when string, want bool) {
			t.Helper()
			if recordErr, rollUpErr := readComplete(t, b); (recordErr == nil) != want || (rollUpErr == nil) != want {
				t.Errorf("%s: got the errors %v and %v, want complete: %t", when, recordErr, rollUpErr, want)
			}
			if all := keys(t, b); want && len(all) != 2 {
				t.Errorf("%s: got the objects %v, want no base", when, all)
			}
		}
		small := newCluster(1, 2, 2, 1)
		large := newCluster(1, 20, 20, 1)
		s := smallStore(b)
		saveWork(t, s, small)
		wantComplete("small", true)
		saveWork(t, s, large)
		wantComplete("large", false)
		saveWork(t, s, small)
		wantComplete("small again", true)
		saveWork(t, s, large)
		large.addPod()
		saveWork(t, s, large)
		s.bucket = blobstore.New(memblob.OpenBucket(nil)) // so that Close leaves b open
		before := keys(t, b)
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		wantComplete("after a shutdown", false)
		if after := keys(t, b); !slices.Equal(after, before) {
			t.Errorf("a shutdown has changed the objects from %v to %v", before, after)
		}
		large.wantState(t, smallStore(b))
	})
}

func baseKey(t *testing.T, b *blobstore.Bucket) string {
	t.Helper()
	all := keys(t, b)
	return all[slices.IndexFunc(all, func(key string) bool { return strings.HasPrefix(key, recordPrefix+"east/base-") })]
}

func TestADamagedBaseIsNamed(t *testing.T) {
	for name, damage := range map[string]func(b *blobstore.Bucket, key string) error{
		"missing": func(b *blobstore.Bucket, key string) error { return b.Delete(t.Context(), key) },
		"edited": func(b *blobstore.Bucket, key string) error {
			data, _, _ := b.Read(t.Context(), key)
			return b.Write(t.Context(), key, bytes.Replace(data, []byte("Active"), []byte("Failed"), 1))
		},
	} {
		eachBucket(t, name+" ", func(t *testing.T, b *blobstore.Bucket) {
			saveWork(t, smallStore(b), newCluster(1, 20, 20, 1))
			key := baseKey(t, b)
			if err := damage(b, key); err != nil {
				t.Fatal(err)
			}
			saved := must(smallStore(b).Load(t.Context(), nil))
			if err := saved.Corrupt["east"]; err == nil || !strings.Contains(err.Error(), filepath.Base(key)) || len(saved.Records) > 0 {
				t.Errorf("got %d records and the error %v, want only an error that names %s", len(saved.Records), err, key)
			}
		})
	}
}

func TestInvalidChangesAreRefused(t *testing.T) {
	const start = `{"version":5,"base":"base-1-A.json","checksum":0,`
	for text, want := range map[string]string{
		`{"version":6,"base":{}}`:                   "version: 6",
		`{"version":5,"base":"../west.json"}`:       `base: "../west.json"`,
		start + `"later":1}`:                        "later",
		start + `"parts":[{"count":1}]}`:            "parts[0]: 1 lines from 0",
		start + `"parts":[{"from":-1,"count":1}]}`:  "parts[0]: 1 lines from -1",
		start + `"parts":[{"text":"{"},{"count":-1`: "unexpected end",
	} {
		c, err := decodeChanges([]byte(text))
		if err == nil {
			_, err = c.apply(nil)
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got the error %v, want one with %s", text, err, want)
		}
	}
}

func TestTheNextSaveReplacesADeletedBase(t *testing.T) {
	eachBucket(t, "", func(t *testing.T, b *blobstore.Bucket) {
		c := newCluster(1, 20, 20, 1)
		s := smallStore(b)
		saveWork(t, s, c)
		if err := b.Delete(t.Context(), baseKey(t, b)); err != nil {
			t.Fatal(err)
		}
		saveWork(t, s, c)
		c.wantState(t, smallStore(b))
	})
}

// A list has several pages, so it may show the base of a later owner but not that owner's version.
func TestASaveKeepsTheBaseOfALaterOwner(t *testing.T) {
	b := new(meter).bucket(t).Bucket
	c := newCluster(1, 20, 20, 1)
	s := smallStore(b)
	saveWork(t, s, c)
	abandoned := recordPrefix + "east/" + newBaseName(2)
	later := recordPrefix + "east/" + newBaseName(4)
	if err := errors.Join(b.Write(t.Context(), abandoned, nil), b.Write(t.Context(), later, nil)); err != nil {
		t.Fatal(err)
	}
	saveWork(t, s, c)
	if all := keys(t, b); slices.Contains(all, abandoned) || !slices.Contains(all, later) {
		t.Errorf("got the objects %v, want %s but not %s", all, later, abandoned)
	}
}

func TestAClusterMayHaveTheNameOfAnotherOnesFile(t *testing.T) {
	eachBucket(t, "", func(t *testing.T, b *blobstore.Bucket) {
		c := newCluster(1, 20, 20, 1)
		s := smallStore(b)
		for _, id := range []string{"east.json", "east", "east.json"} {
			r := c.record()
			r.Cluster = id
			if err := s.SaveRecord(t.Context(), r); err != nil {
				t.Fatal(err)
			}
		}
		if saved := must(smallStore(b).Load(t.Context(), nil)); len(saved.Records) != 2 {
			t.Errorf("loaded %d records, want 2: %v", len(saved.Records), saved.Corrupt)
		}
	})
}

func TestChangesCanBeCopiedBetweenABucketAndADirectory(t *testing.T) {
	eachBucket(t, "from a ", func(t *testing.T, from *blobstore.Bucket) {
		eachBucket(t, "to a ", func(t *testing.T, to *blobstore.Bucket) {
			c := newCluster(1, 20, 20, 1)
			s := smallStore(from)
			must(s.Load(t.Context(), nil))
			saveWork(t, s, c)
			for _, key := range keys(t, from) {
				data, _, _ := from.Read(t.Context(), key)
				if err := to.Write(t.Context(), key, data); err != nil {
					t.Fatal(err)
				}
			}
			s = smallStore(to)
			c.wantState(t, s)
			c.addPod()
			saveWork(t, s, c)
			c.wantState(t, smallStore(to))
		})
	})
}

// The fixture has a record and a roll-up in the form changes, and their complete texts.
func TestAChangeOfTheFormOfChangesNeedsANewVersion(t *testing.T) {
	const fixture = fixtures + "/b2a0407a/changes"
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(fixture)); err != nil {
		t.Fatal(err)
	}
	s := must(Open(t.Context(), "file://"+dir))
	defer func() { _ = s.Close() }()
	want := engine.Work{Record: must(checkpoint.Decode("east", must(os.ReadFile(dir+"/record.json")))),
		RollUp: must(DecodeRollUp("east", must(os.ReadFile(dir+"/rollup.json"))))}
	saved := must(s.Load(t.Context(), nil))
	if len(saved.Corrupt) > 0 || recordText(t, saved.Records[0]) != recordText(t, want.Record) || rollUpText(t, saved.RollUps[0]) != rollUpText(t, want.RollUp) {
		t.Fatalf("loaded another state than that of record.json and rollup.json: %v", saved.Corrupt)
	}
	s.largeSize = 0
	if err := s.SaveRecord(t.Context(), want.Record); err != nil {
		t.Fatal(err)
	}
	const key = "/" + recordPrefix + "east.json"
	if written, stored := must(os.ReadFile(dir+key)), must(os.ReadFile(fixture+key)); !bytes.Equal(written, stored) {
		t.Errorf("raise changesVersion and add a fixture: see test/stored/README.md\nstored:  %s\nwritten: %s", stored, written)
	}
}

// BenchmarkOnePod makes and saves the record and the roll-up of a cluster with 5,000 machines and 3,000 needs.
func BenchmarkOnePod(b *testing.B) {
	var m meter
	c := newCluster(1, 5000, 3000, 30)
	s := m.bucket(b).store()
	saveWork(b, s, c)
	complete := m.bytes
	m = meter{}
	for b.Loop() {
		c.addPod()
		saveWork(b, s, c)
	}
	b.ReportMetric(float64(m.bytes)/float64(b.N), "stored-B/op")
	b.ReportMetric(float64(complete), "complete-B")
}

// BenchmarkLoad takes such a cluster over.
func BenchmarkLoad(b *testing.B) {
	bucket := new(meter).bucket(b)
	saveWork(b, bucket.store(), newCluster(1, 5000, 3000, 30))
	for b.Loop() {
		if saved := must(bucket.store().Load(b.Context(), nil)); len(saved.Corrupt) > 0 {
			b.Fatal(saved.Corrupt)
		}
	}
}
