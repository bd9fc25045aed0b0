package queue

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// Priority determines the order of due keys.
type Priority int

// Priorities. Keys with the same priority are reconciled in the order in which they became due.
const (
	Low Priority = iota - 1
	Normal
	High
)

func (p Priority) String() string {
	switch p {
	case Low:
		return "Low"
	case Normal:
		return "Normal"
	case High:
		return "High"
	}
	return strconv.Itoa(int(p))
}

// formVersion is increased with every change of the names or the content of the objects. test/stored has a fixture of each version.
const formVersion = 1

const (
	duePrefix        = "due/"
	queuedPrefix     = "queued/"
	inProgressPrefix = "in-progress/"
	dispatcherPrefix = "dispatchers/"
	deadPrefix       = "dead-letter/"
	resyncPrefix     = "resync/"

	// maxKey is the limit for an escaped key. In a directory, the names of objects, and of temporary files, have at most 255 bytes.
	maxKey = 216
	// maxFailures bounds the attempts in the name of an entry.
	maxFailures = 999
	// timeLayout sorts as text. In a directory, it results in few files per folder.
	timeLayout = "2006-01-02/15/04/05.000"
)

// entry is a queued key. Its object is empty: all fields are in the name.
type entry struct {
	key      string
	priority Priority
	// notBefore has a precision of a millisecond.
	notBefore time.Time
	// attempts is the number of consecutive failures.
	attempts int
	id       string
}

func newEntry(key string, priority Priority, notBefore time.Time, attempts int) entry {
	return entry{key: key, priority: priority, notBefore: notBefore.UTC().Truncate(time.Millisecond), attempts: min(attempts, maxFailures),
		id: rand.Text()[:12]}
}

// prefixOf returns the prefix of the entries with a priority. The highest priority sorts first.
func prefixOf(p Priority) string { return fmt.Sprintf("%s%d/", duePrefix, High-p) }

func (e entry) name() string {
	return fmt.Sprintf("%s%s/%d-%s-%s", prefixOf(e.priority), e.notBefore.Format(timeLayout), e.attempts, escape(e.key), e.id)
}

// parseEntry parses the name of an entry's object.
func parseEntry(name string) (entry, error) {
	wrong := func() (entry, error) {
		return entry{}, fmt.Errorf("object %q: not an entry of a queue of version %d", name, formVersion)
	}
	rank, rest, _ := strings.Cut(strings.TrimPrefix(name, duePrefix), "/")
	if len(rest) <= len(timeLayout) {
		return wrong()
	}
	level, err := strconv.Atoi(rank)
	notBefore, err2 := time.Parse(timeLayout, rest[:len(timeLayout)])
	attempts, rest, _ := strings.Cut(rest[len(timeLayout)+1:], "-")
	failed, err3 := strconv.Atoi(attempts)
	dash := strings.LastIndexByte(rest, '-')
	if cmp.Or(err, err2, err3) != nil || dash < 0 {
		return wrong()
	}
	key, err := url.PathUnescape(rest[:dash])
	if err != nil {
		return wrong()
	}
	return entry{key: key, priority: High - Priority(level), notBefore: notBefore, attempts: failed, id: rest[dash+1:]}, nil
}

// covers reports whether other is not needed, because e is due at the same time or earlier, with the same or a higher priority.
func (e entry) covers(other entry) bool {
	return e.priority >= other.priority && !e.notBefore.After(other.notBefore) && e.attempts >= other.attempts
}

// merge returns a new entry that covers both.
func (e entry) merge(other entry) entry {
	notBefore := e.notBefore
	if other.notBefore.Before(notBefore) {
		notBefore = other.notBefore
	}
	return newEntry(e.key, max(e.priority, other.priority), notBefore, max(e.attempts, other.attempts))
}

// escape escapes a key for the name of an object. This includes names with a special meaning in a directory, like .. and x.attrs, or in
// gocloud.dev/blob, like __0x2f__.
func escape(key string) string {
	key = strings.ReplaceAll(url.PathEscape(key), "__0x", "%5F_0x")
	if dot := strings.LastIndexByte(key, '.'); dot >= 0 {
		key = key[:dot] + "%2E" + key[dot+1:]
	}
	return key
}

func checkKey(key string) error {
	switch {
	case key == "":
		return fmt.Errorf("key: %q: must not be empty", key)
	case len(escape(key)) > maxKey:
		return fmt.Errorf("key: %.40q: must not be longer than %d bytes, escaped as in a URL", key, maxKey)
	}
	return nil
}
