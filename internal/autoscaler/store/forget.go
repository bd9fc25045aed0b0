package store

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/base/timeutil"
)

// To forget a cluster, Maintenance writes a mark and deletes the cluster's objects. An autoscaler may still have the cluster in memory, and its
// provider may count the machines. So the autoscaler looks for marks, forgets these clusters too, and then deletes the marks.

// Mark says that a cluster was forgotten.
type Mark struct {
	Version int `json:"version"`
	// Forced: the autoscaler forgets the cluster even if it reports.
	Forced bool `json:"forced,omitempty"`
}

const markVersion = 1

func markKey(cluster string) string { return forgottenPrefix + url.PathEscape(cluster) + objectSuffix }

// Marks returns the marks by cluster. A damaged mark is not forced.
func (s *Store) Marks(ctx context.Context) (map[string]Mark, error) {
	marks := map[string]Mark{}
	for key, err := range s.bucket.List(ctx, forgottenPrefix, 0) {
		if err != nil {
			return nil, err
		}
		data, exists, err := s.bucket.Read(ctx, key)
		if err != nil && !isDamage(err) {
			return nil, err
		}
		var mark Mark
		_ = json.Unmarshal(data, &mark)
		if name, is := parseStored(forgottenPrefix, key); is && (exists || err != nil) {
			marks[name.cluster] = mark
		}
	}
	return marks, nil
}

// Unmark deletes the mark of a cluster.
func (s *Store) Unmark(ctx context.Context, cluster string) error {
	return s.bucket.Delete(ctx, markKey(cluster))
}

// HasRecord reports whether a cluster has a record.
func (s *Store) HasRecord(ctx context.Context, cluster string) (bool, error) {
	record := stored{prefix: recordPrefix, cluster: cluster}
	exists, err := s.bucket.Exists(ctx, record.key())
	if exists || err != nil {
		return exists, err
	}
	found, err := s.list(ctx, record)
	return len(found.versions) > 0, err
}

// DeleteCluster deletes the record and the roll-up of a cluster.
func (s *Store) DeleteCluster(ctx context.Context, cluster string) error {
	for _, prefix := range []string{rollUpPrefix, recordPrefix} {
		name := stored{prefix: prefix, cluster: cluster}
		if err := s.deleteObject(ctx, name); err != nil {
			return err
		}
		s.mu.Lock()
		delete(s.objects, name)
		s.mu.Unlock()
	}
	return nil
}

// deleteObject deletes the latest version after the earlier ones, and before the bases. So a failure leaves no outdated or damaged object.
func (s *Store) deleteObject(ctx context.Context, o stored) error {
	found, err := s.list(ctx, o)
	if err != nil {
		return err
	}
	keys := []string{o.fileName()}
	for _, version := range found.versions {
		keys = append(keys, version.key())
	}
	for _, name := range found.bases {
		keys = append(keys, o.folder()+name)
	}
	for _, key := range keys {
		if err := s.state.Delete(ctx, key); err != nil {
			return err
		}
	}
	return nil
}

// Forget deletes the state of a cluster that has left the fleet. An autoscaler that runs, or else the next one, then forgets it too, and tells its
// provider. No machine is terminated. Without force, it refuses a cluster that has reported lately, and the autoscaler keeps one that reports again.
func (m *Maintenance) Forget(ctx context.Context, cluster string, force bool) error {
	if !force {
		state, err := m.Describe(ctx, cluster)
		if err != nil {
			return err
		}
		if time.Now().Before(state.SilentAt) {
			return fmt.Errorf("it has reported at %s, and is not silent yet", state.ReportedAt.UTC().Format(time.RFC3339))
		}
	}
	mark, err := json.Marshal(Mark{Version: markVersion, Forced: force})
	if err != nil {
		return err
	}
	if err := m.store.bucket.Write(ctx, markKey(cluster), mark); err != nil {
		return err
	}
	return m.store.DeleteCluster(ctx, cluster)
}

// KeptClusters returns the Clusters that are not being forgotten.
func (m *Maintenance) KeptClusters(ctx context.Context) (sets.Set[string], error) {
	clusters, err := m.Clusters(ctx)
	if err != nil {
		return nil, err
	}
	marks, err := m.store.Marks(ctx)
	if err != nil {
		return nil, fmt.Errorf("reading the state: %w", err)
	}
	return sets.New(clusters...).Difference(sets.KeySet(marks)), nil
}

// defaultSilentAfter is the default of policy.silentAfter.
const defaultSilentAfter = 5 * time.Minute

// ClusterState is what a state has of a cluster.
type ClusterState struct {
	// Record is nil if there is none, or if it is damaged.
	Record *checkpoint.Record
	// Damaged has the names of the objects that cannot be read.
	Damaged []string
	// ReportedAt is the time of the last known report. From SilentAt on, the cluster counts as silent. Both are zero if no report is known.
	ReportedAt, SilentAt time.Time
}

// Describe returns what the state has of a cluster. It is an error if it has nothing.
func (m *Maintenance) Describe(ctx context.Context, cluster string) (state ClusterState, err error) {
	objects, err := m.store.latestOf(ctx, []string{cluster})
	if err != nil {
		return ClusterState{}, fmt.Errorf("reading the state: %w", err)
	}
	contacts, err := m.store.contactsWith(ctx, cluster)
	if err != nil {
		return ClusterState{}, fmt.Errorf("reading the state: %w", err)
	}
	state.ReportedAt = contacts.ReportedAt[cluster]
	for _, o := range objects {
		_, text, err := m.store.peek(ctx, o)
		switch {
		case isDamage(err):
			state.Damaged = append(state.Damaged, o.fileName())
		case errors.Is(err, errRemoved):
		case err != nil:
			return ClusterState{}, fmt.Errorf("reading the state: %w", err)
		case o.prefix == recordPrefix:
			state.Record, _ = checkpoint.Decode(cluster, text) // peek has validated it
		default:
			rollUp, _ := DecodeRollUp(cluster, text)
			if sent := rollUp.Message.GetTimestamp(); sent.IsValid() { // the contacts are saved only periodically, and a state may have none
				state.ReportedAt = timeutil.Latest(state.ReportedAt, sent.AsTime())
			}
		}
	}
	if !state.ReportedAt.IsZero() {
		silentAfter := time.Duration(contacts.SilentAfterSeconds * float64(time.Second))
		state.SilentAt = state.ReportedAt.Add(cmp.Or(silentAfter, defaultSilentAfter))
	}
	return state, nil
}
