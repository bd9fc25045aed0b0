package history

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"github.com/drover-sh/drover/internal/sharding"
)

// A Kind is the type of a Record. The comments have the fields that are set, besides At.
type Kind string

const (
	// Granted: a slice that grants VNs to Member's Session was written.
	Granted Kind = "Granted"
	// Released: a slice or a status was written after which Member's Session does not work on VNs any more.
	Released Kind = "Released"
	// Settled: Member's Session serves VNs; no read of them waits any more.
	Settled Kind = "Settled"
	// SessionEnded: Member's Session has ended for all: its Lease was released, revoked, or acquired by a later
	// session, or kubelet has reported the end of its container. All its reconciles count as ended, and it must not
	// start one or write any more. (A member that has only fenced itself has not ended: its pending writes may still
	// succeed, and no other member owns its objects yet.)
	SessionEnded Kind = "SessionEnded"
	// Started: Member's Session began to reconcile Resource Object in VN.
	Started Kind = "Started"
	// Finished: it ended.
	Finished Kind = "Finished"
	// Read: a reconcile of Member's Session read Resource Object in VN and got Version, "" for not found. Root is the
	// reconciled object. FromServer is set if the API server was read.
	Read Kind = "Read"
	// Wrote: a write of Resource Object in VN succeeded and returned Version; Deleted if it was a deletion. Actor is
	// the writer, with Member and Session if it is a member. Digest identifies the content without metadata; "" if
	// unknown. InTransit is set if the object has a request for its transfer after the write.
	Wrote Kind = "Wrote"
	// Changed: What happened to Member or to a coordinator: a join, a leave, a crash, a pause, a partition, or its
	// end.
	Changed Kind = "Changed"
	// Listed: Member's Session began to list Resource for VNs.
	Listed Kind = "Listed"
	// Filled: the cache of Member's Session has the result of its last list of Resource for VNs.
	Filled Kind = "Filled"
	// Lost: a list of Resource for VNs failed, or its watch cannot continue (410 Gone).
	Lost Kind = "Lost"
	// Dropped: Member's Session dropped Resource for VNs from its cache.
	Dropped Kind = "Dropped"
	// Delivered: the event handlers of Member's Session were called for Resource Object in VN at Version.
	Delivered Kind = "Delivered"
	// Snapshot: nothing moves, and the cache of Member's Session for Resource has Objects, each "name@version".
	Snapshot Kind = "Snapshot"
)

// An Actor is the type of the client that made a write.
type Actor string

const (
	// User is any client outside the group.
	User Actor = "User"
	// Reconciler is a member, in a reconcile.
	Reconciler Actor = "Reconciler"
	// Machinery is the coordinator, the webhook or the backfill.
	Machinery Actor = "Machinery"
)

// A Record is one event. Records are in the order of the events; At is the time since any fixed moment.
type Record struct {
	At         time.Duration        `json:"at"`
	Kind       Kind                 `json:"kind"`
	Member     string               `json:"member,omitempty"`
	Session    string               `json:"session,omitempty"`
	VNs        sharding.Set         `json:"vns,omitempty"`
	VN         sharding.VirtualNode `json:"vn,omitempty"`
	Resource   sharding.Resource    `json:"resource,omitempty"`
	Object     string               `json:"object,omitempty"`
	Root       string               `json:"root,omitempty"`
	Version    sharding.Version     `json:"version,omitempty"`
	FromServer bool                 `json:"fromServer,omitempty"`
	Deleted    bool                 `json:"deleted,omitempty"`
	InTransit  bool                 `json:"inTransit,omitempty"`
	Actor      Actor                `json:"actor,omitempty"`
	Digest     string               `json:"digest,omitempty"`
	What       string               `json:"what,omitempty"`
	Objects    []string             `json:"objects,omitempty"`
}

// String returns the record as one line.
func (r Record) String() string {
	s := fmt.Sprintf("%v %s", r.At, r.Kind)
	for _, f := range []struct{ name, value string }{
		{name: "member", value: r.Member},
		{name: "session", value: r.Session},
		{name: "vns", value: r.VNs.String()},
		{name: "object", value: objectOf(r)},
		{name: "root", value: r.Root},
		{name: "version", value: string(r.Version)},
		{name: "actor", value: string(r.Actor)},
		{name: "what",
			value: r.What},
	} {
		if f.value != "" {
			s += " " + f.name + "=" + f.value
		}
	}
	return s
}

func objectOf(r Record) string {
	if r.Object == "" {
		return string(r.Resource)
	}
	return fmt.Sprintf("%s/%s(vn %d)", r.Resource, r.Object, r.VN)
}

// Write writes records as JSON lines.
func Write(w io.Writer, records []Record) error {
	buffered := bufio.NewWriter(w)
	enc := json.NewEncoder(buffered)
	for i, r := range records {
		if err := enc.Encode(r); err != nil {
			return fmt.Errorf("write history: record %d: %w", i+1, err)
		}
	}
	if err := buffered.Flush(); err != nil {
		return fmt.Errorf("write history: %w", err)
	}
	return nil
}

// Load reads what Write wrote.
func Load(r io.Reader) ([]Record, error) {
	dec := json.NewDecoder(r)
	dec.DisallowUnknownFields()
	var records []Record
	for {
		var rec Record
		switch err := dec.Decode(&rec); err {
		case nil:
			records = append(records, rec)
		case io.EOF:
			return records, nil
		default:
			return nil, fmt.Errorf("read history: record %d: %w", len(records)+1, err)
		}
	}
}
