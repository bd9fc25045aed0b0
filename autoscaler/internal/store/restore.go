package store

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"

	"gocloud.dev/blob/memblob"
)

// Restore saves the objects of a backup as the next versions, for some clusters or else for all, and returns their names. A running
// autoscaler gets ErrLost at its next save, and loads them. Nothing is written unless all of them can be read.
func (m *Maintenance) Restore(ctx context.Context, in io.Reader, clusters ...string) (restored []string, err error) {
	backup := New(memblob.OpenBucket(nil))
	defer func() { _ = backup.Close() }()
	if err := backup.unpack(ctx, in); err != nil {
		return nil, fmt.Errorf("reading the backup, which must be a complete tar archive with gzip: %w", err)
	}
	objects, err := backup.latestOf(ctx, clusters)
	if err != nil {
		return nil, fmt.Errorf("reading the backup: %w", err)
	}
	for _, o := range objects {
		if _, _, err := backup.peek(ctx, o); err != nil {
			return nil, fmt.Errorf("reading %s of the backup: %w", o.key(), err)
		}
	}
	for _, o := range objects {
		found, err := backup.read(ctx, o)
		if err == nil {
			err = m.store.supersede(ctx, o, found.text)
		}
		if err != nil {
			return restored, fmt.Errorf("restoring %s, repeat the restore: %w", o.fileName(), err)
		}
		restored = append(restored, o.fileName())
	}
	return restored, nil
}

// unpack copies the records, roll-ups and bases of an archive into the store.
func (s *BlobStore) unpack(ctx context.Context, in io.Reader) error {
	decompressor, err := gzip.NewReader(in)
	if err != nil {
		return err
	}
	archive := tar.NewReader(decompressor)
	for {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			_, err = io.Copy(io.Discard, decompressor) // the checksum is at the end
			return err
		}
		if err != nil {
			return err
		}
		key := path.Clean(header.Name)
		inState := strings.HasPrefix(key, recordPrefix) || strings.HasPrefix(key, rollUpPrefix)
		if !inState || header.Typeflag != tar.TypeReg {
			continue
		}
		data, err := io.ReadAll(archive)
		if err != nil {
			return err
		}
		if err := s.state.Write(ctx, key, data); err != nil {
			return err
		}
	}
}

// supersede saves a text as the next version of an object. It does not read the present one, which may be damaged.
func (s *BlobStore) supersede(ctx context.Context, at stored, text []byte) error {
	var compact bytes.Buffer // createNext expects no spaces
	if err := json.Compact(&compact, text); err != nil {
		return err
	}
	for {
		found, err := s.list(ctx, at)
		if err != nil {
			return err
		}
		at.version = found.latest()
		if s.state.Shared() {
			err = s.commit(ctx, &object{stored: at}, compact.Bytes(), "")
		} else { // the other files are left to the holder of the lock
			_, err = s.createNext(ctx, at, compact.Bytes())
		}
		if !errors.Is(err, ErrLost) {
			return err
		}
	}
}
