// Package workloads reads and writes Kueue's Workloads for the admission check. It knows how to make Kueue release a workload's quota and
// queue it again, and how to treat the copies of MultiKueue and the parents of variants.
//
// It knows nothing about nodes or stock: the admission check decides which workload is sent back. Start reading at Store.SendBack.
package workloads

import (
	"context"
	"fmt"
	"sync"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/expectations"
)

// Store reads workloads from the cache and writes them. It reads its own writes back, even if the cache does not show them yet.
type Store struct {
	client  client.Client
	live    client.Reader // of what the cache does not have
	owner   client.FieldOwner
	written expectations.Written[*kueue.Workload]
	// mu guards written during concurrent calls of PatchStatus.
	mu sync.Mutex
}

// NewStore returns a store that writes as the field manager owner.
func NewStore(c client.Client, live client.Reader, owner string) *Store {
	return &Store{client: c, live: live, owner: client.FieldOwner(owner), written: expectations.Written[*kueue.Workload]{}}
}

// All returns all workloads, whose fields must not be changed. A pass reads them once: between two reads, one could get its quota, and would
// then count neither as without quota nor as waiting.
func (s *Store) All(ctx context.Context) ([]kueue.Workload, error) {
	var all kueue.WorkloadList
	if err := s.client.List(ctx, &all, client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("listing workloads: %w", err)
	}
	seen := map[types.UID]bool{}
	for i := range all.Items {
		wl := &all.Items[i]
		if _, isWritten := s.written[wl.UID]; isWritten {
			seen[wl.UID] = true
			*wl = *s.written.Newest(wl)
		}
	}
	s.written.Keep(seen)
	return all.Items, nil
}

func (s *Store) patch(ctx context.Context, before, after *kueue.Workload) error {
	err := s.client.Patch(ctx, after, expectations.ChangeOf(before), s.owner)
	if err == nil {
		s.written.Add(before, after)
	}
	return err
}

// PatchStatus writes the change of the status. It fails if others have changed the workload meanwhile. Several calls may run at a
// time, but not beside other methods.
func (s *Store) PatchStatus(ctx context.Context, before, after *kueue.Workload) error {
	*after = *after.DeepCopy() // it may share fields with the cache, and the answer is decoded into it
	err := s.client.Status().Patch(ctx, after, expectations.ChangeOf(before), s.owner)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.written.Add(before, after)
	return nil
}

// change writes what edit does to the annotations or the spec of a copy, if anything. wl then is the new version.
func (s *Store) change(ctx context.Context, wl *kueue.Workload, edit func(*kueue.Workload)) error {
	return write(ctx, wl, edit, s.patch)
}

// changeStatus is change for the status.
func (s *Store) changeStatus(ctx context.Context, wl *kueue.Workload, edit func(*kueue.Workload)) error {
	return write(ctx, wl, edit, s.PatchStatus)
}

func write(ctx context.Context, wl *kueue.Workload, edit func(*kueue.Workload), patch func(ctx context.Context, before, after *kueue.Workload) error) error {
	after := wl.DeepCopy()
	edit(after)
	if equality.Semantic.DeepEqual(wl, after) {
		return nil
	}
	if err := patch(ctx, wl, after); err != nil {
		return err
	}
	*wl = *after
	return nil
}
