package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/drover-sh/drover/internal/base/blobstore"
)

// errNoBase is wrapped by the errors for changes whose base does not exist.
var errNoBase = errors.New("its base does not exist")

// commit replaces an object. That one write decides what the state is, also if it refers to a base. Then commit deletes the earlier versions,
// and the bases other than the named one.
func (s *Store) commit(ctx context.Context, o *object, data []byte, baseName string) error {
	replace := s.replaceFile
	if s.state.Shared() {
		replace = s.createVersion
	}
	found, err := replace(ctx, o, data)
	if err != nil {
		return err
	}
	for _, name := range found.bases {
		// A base for a later version is that of a later owner.
		version, _ := parseBaseName(name)
		if name != baseName && (version <= o.version || !s.state.Shared()) {
			_ = s.state.Delete(ctx, o.folder()+name) // the next save tries again
		}
	}
	if baseName != "" && !slices.Contains(found.bases, baseName) {
		return fmt.Errorf("state object %s: %w: %s", o.key(), errNoBase, o.folder()+baseName)
	}
	return nil
}

// replaceFile replaces an object in a directory.
func (s *Store) replaceFile(ctx context.Context, o *object, data []byte) (folder, error) {
	loaded := o.version
	o.version = 0
	if err := s.state.Write(ctx, o.key(), data); err != nil {
		return folder{}, err
	}
	found, err := s.list(ctx, o.stored)
	if err != nil {
		return folder{}, err
	}
	if found.latest() > loaded { // Restore has added it
		return folder{}, fmt.Errorf("cluster %q: %w", o.cluster, ErrLost)
	}
	// These were restored, or copied from object storage. The highest one counts as long as it exists, so it is deleted last.
	for _, version := range found.versions {
		if err := s.state.Delete(ctx, version.key()); err != nil {
			return folder{}, err
		}
	}
	return found, nil
}

// createVersion replaces an object in object storage.
func (s *Store) createVersion(ctx context.Context, o *object, data []byte) (folder, error) {
	next, err := s.createNext(ctx, o.stored, data)
	if err != nil {
		return folder{}, err
	}
	found, err := s.list(ctx, next)
	if err != nil {
		return folder{}, err
	}
	// A later owner may have created and deleted an object with the same name.
	if found.latest() > next.version {
		_ = s.state.Delete(ctx, next.key()) // it is never read
		return folder{}, fmt.Errorf("cluster %q: %w", o.cluster, ErrLost)
	}
	if o.version == 0 { // it is outside of the folder
		found.versions = append(found.versions, o.stored)
	}
	o.stored = next
	for _, version := range found.versions {
		if version != next {
			_ = s.state.Delete(ctx, version.key()) // if it remains, it is never read
		}
	}
	return found, nil
}

// writer matches the field that createNext adds at the beginning.
var writer = regexp.MustCompile(`^{"writer":"[^"]*",`)

// createNext creates the version after the known one. It skips those that this process has created without learning of it.
func (s *Store) createNext(ctx context.Context, known stored, data []byte) (stored, error) {
	own := fmt.Appendf(nil, `{"writer":%q,`, s.writer)
	data = slices.Concat(own, bytes.TrimPrefix(data[len(writer.Find(data)):], []byte("{")))
	for next := known; ; {
		next.version++
		err := s.state.Create(ctx, next.key(), data)
		if !errors.Is(err, blobstore.ErrExists) {
			return next, err
		}
		found, _, err := s.state.Read(ctx, next.key())
		if err != nil {
			return next, err
		}
		if !bytes.HasPrefix(found, own) {
			return next, fmt.Errorf("cluster %q: %w", next.cluster, ErrLost)
		}
	}
}

// folder is the content of an object's folder.
type folder struct {
	// versions has the lowest first.
	versions []stored
	bases    []string
}

// latest returns the highest version; 0 if there is none.
func (f folder) latest() int64 {
	if len(f.versions) == 0 {
		return 0
	}
	return f.versions[len(f.versions)-1].version
}

func (s *Store) list(ctx context.Context, o stored) (found folder, err error) {
	for key, err := range s.state.List(ctx, o.folder(), 0) {
		if err != nil {
			return folder{}, err
		}
		name := strings.TrimPrefix(key, o.folder())
		if version, is := parseStored(o.prefix, key); is && version.cluster == o.cluster {
			found.versions = append(found.versions, version)
		} else if baseName.MatchString(name) {
			found.bases = append(found.bases, name)
		}
	}
	return found, nil
}
