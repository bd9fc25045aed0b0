package store

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
)

// Backup writes the records and roll-ups of some clusters, or else of all, as a tar archive with gzip. They are complete, and are named as
// in a directory. It returns their names.
//
// Damaged objects cause an error, but the archive has the others. After any other error, Restore refuses the archive.
func (m *Maintenance) Backup(ctx context.Context, out io.Writer, clusters ...string) (saved []string, err error) {
	objects, err := m.store.latestOf(ctx, clusters)
	if err != nil {
		return nil, fmt.Errorf("reading the state: %w", err)
	}
	compressor := gzip.NewWriter(out)
	archive := tar.NewWriter(compressor)
	var damage []error
	for _, o := range objects {
		at, text, err := m.store.peek(ctx, o)
		if isDamage(err) {
			damage = append(damage, fmt.Errorf("left out of the backup: %w", damageError(at, err)))
			continue
		}
		if err != nil {
			return nil, err
		}
		if err := addFile(archive, o.fileName(), text); err != nil {
			return nil, fmt.Errorf("writing the backup: %w", err)
		}
		saved = append(saved, o.fileName())
	}
	if err := errors.Join(archive.Close(), compressor.Close()); err != nil {
		return nil, fmt.Errorf("writing the backup: %w", err)
	}
	return saved, errors.Join(damage...)
}

func addFile(archive *tar.Writer, name string, content []byte) error {
	if err := archive.WriteHeader(&tar.Header{Name: name, Size: int64(len(content)), Mode: 0o600}); err != nil {
		return err
	}
	_, err := archive.Write(content)
	return err
}
