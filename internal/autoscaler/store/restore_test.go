package store

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"strings"
	"testing"

	"gocloud.dev/blob/memblob"
)

func TestABackupBeyondTheLimitChangesNothing(t *testing.T) {
	const limit = 64 << 10
	record := func(archive *tar.Writer, cluster string, size int) error {
		return addFile(archive, recordPrefix+cluster+objectSuffix, fmt.Appendf(nil, `{"version":1,"cluster":%q}%s`, cluster, strings.Repeat(" ", size)))
	}
	for name, test := range map[string]struct {
		add   func(*tar.Writer, *gzip.Writer) error
		limit int64
		want  string
	}{
		"only the header of a huge file is read": {limit: DefaultMaxBackupSize, want: "it has more than 256Mi", add: func(a *tar.Writer, _ *gzip.Writer) error {
			return a.WriteHeader(&tar.Header{Name: "other", Size: 1500e6})
		}},
		"a large file": {limit: limit, want: "one file may have 8Ki", add: func(a *tar.Writer, _ *gzip.Writer) error { return record(a, "west", limit/2) }},
		"many small files": {limit: limit, want: "it has more than 64Ki", add: func(a *tar.Writer, _ *gzip.Writer) (err error) {
			for i := range 100 {
				err = errors.Join(err, record(a, fmt.Sprint(i), 0))
			}
			return err
		}},
		"data after the archive": {limit: limit, want: "it has more than 64Ki", add: func(a *tar.Writer, z *gzip.Writer) error {
			err := a.Close()
			_, _ = z.Write(make([]byte, limit))
			return err
		}},
		"a higher limit": {limit: 8 * limit, add: func(a *tar.Writer, _ *gzip.Writer) error { return errors.Join(record(a, "west", limit/2), a.Close()) }},
	} {
		t.Run(name, func(t *testing.T) {
			var backup bytes.Buffer
			compressor := gzip.NewWriter(&backup)
			archive := tar.NewWriter(compressor)
			if err := errors.Join(record(archive, "east", 0), test.add(archive, compressor), compressor.Close()); err != nil {
				t.Fatal(err)
			}
			m := &Maintenance{store: New(memblob.OpenBucket(nil))}
			_, err := m.Restore(t.Context(), &backup, test.limit)
			refused := test.want != ""
			if refused != errors.Is(err, errTooLarge) || !strings.Contains(fmt.Sprint(err), test.want) {
				t.Errorf("got %v, want %q", err, test.want)
			}
			if stored, _ := m.store.latestOf(t.Context(), nil); refused != (len(stored) == 0) {
				t.Errorf("the store has %v", stored)
			}
		})
	}
}
