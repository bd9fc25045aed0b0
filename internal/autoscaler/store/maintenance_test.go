package store

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/base/blobstore"
)

func maintain(b *blobstore.Bucket) *Maintenance { return &Maintenance{newStore(b)} }

func (c *cluster) saveTo(t *testing.T, s *Store) error {
	return errors.Join(s.SaveRecord(t.Context(), c.record()), s.SaveRollUp(t.Context(), c.rollUp()))
}

// backedUp saves a cluster with bases, takes a backup, and saves a later state.
func backedUp(t *testing.T, b *blobstore.Bucket) (owner *Store, backup *bytes.Buffer, old, later *cluster) {
	owner = smallStore(b)
	backup = &bytes.Buffer{}
	old = newCluster(1, 12, 15, 2)
	later = newCluster(2, 12, 15, 2)
	must(0, old.saveTo(t, owner))
	must(maintain(b).Backup(t.Context(), backup))
	must(0, later.saveTo(t, owner))
	return owner, backup, old, later
}

// harm replaces the objects whose keys contain a text. Without content, it deletes them.
func harm(t *testing.T, b *blobstore.Bucket, text, content string) {
	for _, key := range keys(t, b) {
		switch {
		case !strings.Contains(key, text):
		case content == "":
			must(0, b.Delete(t.Context(), key))
		default:
			must(0, b.Write(t.Context(), key, []byte(content)))
		}
	}
}

func TestARestoreReplacesAnyState(t *testing.T) {
	for name, test := range map[string]struct{ keys, content string }{
		"newer":              {"no key", ""},
		"damaged":            {"east", `{"version":`},
		"of a later release": {recordPrefix, `{"version":99}`},
		"without its bases":  {"base-", ""},
		"without its record": {recordPrefix, ""},
		"lost":               {"east", ""},
	} {
		eachBucket(t, name+" ", func(t *testing.T, b *blobstore.Bucket) {
			_, backup, old, _ := backedUp(t, b)
			harm(t, b, test.keys, test.content)
			must(maintain(b).Restore(t.Context(), backup, DefaultMaxBackupSize))
			old.wantState(t, smallStore(b))
			if left := keys(t, b); len(left) != 2 {
				t.Errorf("got the objects %v, want a record and a roll-up", left)
			}
		})
	}
}

func TestARunningOwnerHasToLoadARestoredState(t *testing.T) {
	eachBucket(t, "", func(t *testing.T, b *blobstore.Bucket) {
		owner, backup, old, later := backedUp(t, b)
		must(maintain(b).Restore(t.Context(), backup, DefaultMaxBackupSize))
		for range 2 {
			if err := later.saveTo(t, owner); !errors.Is(err, ErrLost) {
				t.Fatalf("the owner saves with the error %v, want %v", err, ErrLost)
			}
		}
		old.wantState(t, owner)
		must(0, later.saveTo(t, owner))
		later.wantState(t, smallStore(b))
	})
}

// interrupted returns a Maintenance that calls f before its request with this number. An error of f is that of the request.
func interrupted(b *blobstore.Bucket, number int, f func() error) *Maintenance {
	return &Maintenance{watchedBucket{b, func(_ []byte, do func() error) error {
		number--
		if number == 0 {
			if err := f(); err != nil {
				return err
			}
		}
		return do()
	}}.store()}
}

func TestTheOwnerMaySaveAtAnyMomentOfACommand(t *testing.T) {
	for number := 1; number <= 10; number++ {
		eachBucket(t, fmt.Sprintf("request %d ", number), func(t *testing.T, b *blobstore.Bucket) {
			owner, backup, old, later := backedUp(t, b)
			save := func() error {
				for range 2 {
					owner.FreeMemory(func(string) bool { return true }) // so it replaces the bases
					_ = later.saveTo(t, owner)
				}
				return nil
			}
			if removed := must(interrupted(b, number, save).RemoveDamaged(t.Context())); len(removed) > 0 {
				t.Errorf("removed %v", removed)
			}
			var second bytes.Buffer
			must(interrupted(b, number, save).Backup(t.Context(), &second))
			must(interrupted(b, number, save).Restore(t.Context(), backup, DefaultMaxBackupSize))
			old.wantState(t, smallStore(b))
			must(maintain(b).Restore(t.Context(), &second, DefaultMaxBackupSize))
			later.wantState(t, smallStore(b))
		})
	}
}

func TestAFailedRequestRemovesNothingAndLeavesNoUsableBackup(t *testing.T) {
	eachBucket(t, "", func(t *testing.T, b *blobstore.Bucket) {
		_, _, _, later := backedUp(t, b)
		fail := func() error { return errFault }
		for number := 1; number <= 6; number++ {
			var backup bytes.Buffer
			_, removeErr := interrupted(b, number, fail).RemoveDamaged(t.Context())
			_, backupErr := interrupted(b, number, fail).Backup(t.Context(), &backup)
			_, restoreErr := maintain(b).Restore(t.Context(), &backup, DefaultMaxBackupSize)
			if !errors.Is(removeErr, errFault) || !errors.Is(backupErr, errFault) || restoreErr == nil {
				t.Errorf("request %d: got the errors %v, %v and %v", number, removeErr, backupErr, restoreErr)
			}
		}
		later.wantState(t, smallStore(b))
	})
}

func archiveWith(fill func(*tar.Writer) error) []byte {
	var out bytes.Buffer
	compressor := gzip.NewWriter(&out)
	archive := tar.NewWriter(compressor)
	must(0, errors.Join(fill(archive), archive.Close(), compressor.Close()))
	return out.Bytes()
}

func TestAnInvalidBackupChangesNothing(t *testing.T) {
	eachBucket(t, "", func(t *testing.T, b *blobstore.Bucket) {
		_, backup, _, _ := backedUp(t, b)
		before := keys(t, b)
		for name, test := range map[string]struct {
			data     []byte
			clusters []string
			want     string
		}{
			"empty":           {nil, nil, "complete tar archive"},
			"text":            {[]byte("apiVersion: v1\nkind: List"), nil, "complete tar archive"},
			"cut off":         {backup.Bytes()[:backup.Len()-1], nil, "complete tar archive"},
			"another cluster": {backup.Bytes(), []string{"east", "west"}, `no cluster "west"`},
			"other files":     {archiveWith(func(w *tar.Writer) error { return addFile(w, recordPrefix+"../../east.json", nil) }), nil, "no record"},
			"one damaged object": {archiveWith(func(w *tar.Writer) error {
				return errors.Join(addFile(w, recordPrefix+"east.json", []byte(`{"version":1,"cluster":"east"}`)), addFile(w, recordPrefix+"west.json", nil))
			}), nil, "west.json"},
		} {
			_, err := maintain(b).Restore(t.Context(), bytes.NewReader(test.data), DefaultMaxBackupSize, test.clusters...)
			if err == nil || !strings.Contains(err.Error(), test.want) || !slices.Equal(keys(t, b), before) {
				t.Errorf("%s: got the error %v and the objects %v, want %q and %v", name, err, keys(t, b), test.want, before)
			}
		}
	})
}

func TestAnArchiveOfADirectoryIsABackup(t *testing.T) {
	dir := t.TempDir()
	source := must(blobstore.Open(t.Context(), "file://"+dir))
	defer source.Close()
	_, _, _, c := backedUp(t, source)
	archive := archiveWith(func(w *tar.Writer) error { return w.AddFS(os.DirFS(dir)) })
	eachBucket(t, "", func(t *testing.T, b *blobstore.Bucket) {
		must(maintain(b).Restore(t.Context(), bytes.NewReader(archive), DefaultMaxBackupSize))
		c.wantState(t, smallStore(b))
	})
}

func TestADamagedClusterLeavesTheOthersAlone(t *testing.T) {
	eachBucket(t, "", func(t *testing.T, b *blobstore.Bucket) {
		owner, _, _, later := backedUp(t, b)
		must(0, owner.SaveRecord(t.Context(), &checkpoint.Record{Version: 1, Cluster: "west"}))
		var whole, part bytes.Buffer
		must(maintain(b).Backup(t.Context(), &whole))
		later.addPod()
		must(0, later.saveTo(t, owner))
		must(maintain(b).Restore(t.Context(), &whole, DefaultMaxBackupSize, "west"))
		harm(t, b, "west", "{")
		if _, err := maintain(b).Backup(t.Context(), &part); err == nil || !strings.Contains(err.Error(), "machines/west") {
			t.Errorf("got the error %v, want one with the damaged object", err)
		}
		must(maintain(b).RemoveDamaged(t.Context()))
		later.wantState(t, smallStore(b))
		harm(t, b, "east", "")
		must(maintain(b).Restore(t.Context(), &part, DefaultMaxBackupSize))
		later.wantState(t, smallStore(b))
	})
}

// A tool such as Velero creates an earlier version beside the present one.
func TestAnEarlierVersionCountsOnceTheDamagedOnesAreRemoved(t *testing.T) {
	eachBucket(t, "", func(t *testing.T, b *blobstore.Bucket) {
		_, _, _, c := backedUp(t, b)
		damaged := []string{stored{recordPrefix, "east", 9}.key(), stored{recordPrefix, "east", 7}.key()}
		for _, key := range damaged {
			must(0, b.Write(t.Context(), key, []byte("{")))
		}
		if removed := must(maintain(b).RemoveDamaged(t.Context())); !slices.Equal(removed, damaged) {
			t.Errorf("removed %v, want %v", removed, damaged)
		}
		c.wantState(t, smallStore(b))
	})
}
