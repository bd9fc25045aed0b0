package store

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
)

// largeSize is the size from which a record or roll-up is saved as changes to a base. Smaller ones are saved completely.
const largeSize = 256 << 10

// SaveRollUp stores a roll-up without its survey. The caller must not modify the roll-up afterwards: the store keeps its needs, so that the
// next save encodes only those that differ. The error wraps ErrLost if another process has loaded or saved the cluster since.
func (s *Store) SaveRollUp(ctx context.Context, r *rollups.RollUp) error {
	return s.save(ctx, rollUpPrefix, r.Cluster, rollUpContent{RollUp: r})
}

// SaveRecord stores a record. Afterwards the caller may pass it to checkpoint.Recycle, but must not modify the maps and lists in its shapes and
// machines: the store keeps them, like the needs of a roll-up. The error wraps ErrLost as for SaveRollUp.
func (s *Store) SaveRecord(ctx context.Context, r *checkpoint.Record) error {
	return s.save(ctx, recordPrefix, r.Cluster, recordContent{Record: r})
}

func (s *Store) save(ctx context.Context, prefix, cluster string, c content) error {
	o := s.object(prefix, cluster)
	o.mu.Lock()
	defer o.mu.Unlock()
	err := s.write(ctx, o, c)
	if errors.Is(err, errNoBase) { // somebody has deleted it
		o.base = nil
		err = s.write(ctx, o, c)
	}
	return err
}

// write saves a content in the form that suits its size.
func (s *Store) write(ctx context.Context, o *object, c content) error {
	// In a directory, the folder of such a cluster may be the file of another one.
	noFolder := !s.state.Shared() && strings.HasSuffix(o.cluster, objectSuffix)
	if !o.large || noFolder {
		text, err := c.complete()
		if err != nil {
			return o.encodingError(err)
		}
		if len(text) < s.largeSize || noFolder {
			return s.writeComplete(ctx, o, text)
		}
	}
	lines := &cache{}
	if o.base != nil {
		lines = o.base.cache
	}
	d, err := c.document(lines, false)
	if err != nil {
		return o.encodingError(err)
	}
	if o.base != nil && d.size() >= s.largeSize {
		text, err := o.base.encodeChanges(d)
		if err != nil {
			return o.encodingError(err)
		}
		// Each save repeats all changes since the base. Once that has cost as much as a new base, a new base is cheaper.
		if o.base.written+len(text) < o.base.size {
			return s.writeChanges(ctx, o, text)
		}
	}
	return s.writeAnew(ctx, o, c, lines)
}

// writeAnew saves a content without the present base.
func (s *Store) writeAnew(ctx context.Context, o *object, c content, lines *cache) error {
	d, err := c.document(lines, true)
	if err != nil {
		return o.encodingError(err)
	}
	text := d.text()
	if len(text) < s.largeSize {
		return s.writeComplete(ctx, o, text)
	}
	next := newBase(newBaseName(o.version+1), text)
	if err := s.state.Write(ctx, o.folder()+next.name, text); err != nil {
		return err
	}
	next.cache = lines
	o.base = next
	o.large = true
	changed, err := next.encodeChanges(d)
	if err != nil {
		return o.encodingError(err)
	}
	return s.writeChanges(ctx, o, changed)
}

func (s *Store) writeChanges(ctx context.Context, o *object, text []byte) error {
	o.base.written += len(text)
	return s.commit(ctx, o, text, o.base.name)
}

func (s *Store) writeComplete(ctx context.Context, o *object, text []byte) error {
	o.base = nil // commit deletes it
	if err := s.commit(ctx, o, text, ""); err != nil {
		return err
	}
	o.large = false
	return nil
}

func (o *object) encodingError(err error) error {
	return fmt.Errorf("encoding the state object %s: %w", o.key(), err)
}
