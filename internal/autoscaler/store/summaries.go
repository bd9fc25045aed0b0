package store

import (
	"context"

	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
)

// LoadSummaries is Load, but returns only summaries for large clusters. It takes over their records all the same, so that no earlier
// process can add a machine to them.
func (s *Store) LoadSummaries(ctx context.Context, own func(cluster string) bool) (saved engine.Saved, summaries []*checkpoint.Summary, err error) {
	if err := s.checkWhole(ctx); err != nil {
		return engine.Saved{}, nil, err
	}
	// In this order, each listed roll-up has its record.
	rollUps, err := s.last(ctx, rollUpPrefix, own)
	if err != nil {
		return engine.Saved{}, nil, err
	}
	saved = engine.Saved{Corrupt: map[string]error{}, Own: own}
	records, err := load(ctx, s, recordPrefix, own, saved.Corrupt, summarizeOrDecode)
	if err != nil {
		return engine.Saved{}, nil, err
	}
	for _, r := range records {
		if r.summary == nil {
			saved.Records = append(saved.Records, r.whole)
			continue
		}
		summaries = append(summaries, r.summary)
		if at, exists := rollUps[r.summary.Cluster]; exists {
			s.noteUnread(at)
			delete(rollUps, at.cluster)
		}
	}
	saved.RollUps = takeAll(ctx, s, rollUps, saved.Corrupt, DecodeRollUp)
	return saved, summaries, ctx.Err()
}

// summaryOrRecord has one of its fields.
type summaryOrRecord struct {
	summary *checkpoint.Summary
	whole   *checkpoint.Record
}

func summarizeOrDecode(cluster string, data []byte) (r summaryOrRecord, err error) {
	r.summary = checkpoint.Summarize(cluster, data)
	if r.summary == nil {
		r.whole, err = checkpoint.Decode(cluster, data)
	}
	return r, err
}

// noteUnread keeps the listed version of an object, for LoadCluster.
func (s *Store) noteUnread(at stored) {
	o := s.object(at.prefix, at.cluster)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.stored = at
}

// LoadCluster is Load for the cluster of a summary. It does not list the objects of other clusters.
func (s *Store) LoadCluster(ctx context.Context, cluster string) engine.Saved {
	known := func(prefix string) map[string]stored {
		o := s.object(prefix, cluster)
		o.mu.Lock()
		defer o.mu.Unlock()
		return map[string]stored{cluster: o.stored}
	}
	saved := engine.Saved{Corrupt: map[string]error{}, Own: func(id string) bool { return id == cluster }}
	saved.RollUps = takeAll(ctx, s, known(rollUpPrefix), saved.Corrupt, DecodeRollUp)
	saved.Records = takeAll(ctx, s, known(recordPrefix), saved.Corrupt, checkpoint.Decode)
	return saved
}
