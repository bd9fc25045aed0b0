package store

import (
	"bytes"
	"encoding/json"

	"github.com/drover-sh/drover/internal/protocol"
)

// line is a line of a JSON text. Lines are equal if their sums are.
type line struct {
	sum  protocol.Sum
	size int
	// text is nil once the base is known to have the line.
	text []byte
}

func newLine(text []byte) line { return line{sum: protocol.SumOf(text), size: len(text), text: text} }

var newline = []byte("\n")

// document is a JSON object as lines. It consists of sections, so that the lines of a long list need not be copied.
type document [][]line

// openDocument returns the fields of a JSON object that has at least one, with a line for each value. The closing brace is left out.
func openDocument(object []byte) (document, error) {
	var indented bytes.Buffer
	if err := json.Indent(&indented, object, "", ""); err != nil {
		return nil, err
	}
	var lines []line
	for text := range bytes.SplitSeq(bytes.TrimSuffix(indented.Bytes(), []byte("\n}")), newline) {
		lines = append(lines, newLine(text))
	}
	return document{lines}, nil
}

func (d *document) add(text string) { *d = append(*d, []line{newLine([]byte(text))}) }

// size returns the length of the text.
func (d document) size() (n int) {
	for _, section := range d {
		for i := range section {
			n += section[i].size + len(newline)
		}
	}
	return n
}

// text returns the JSON text. Each line must have its text.
func (d document) text() []byte {
	out := make([]byte, 0, d.size())
	for _, section := range d {
		for i := range section {
			out = append(append(out, section[i].text...), newline...)
		}
	}
	return out
}

// list says how a long list of a document is encoded, with a line for each item.
type list[T, F any] struct {
	field string
	// key finds an item again after others were added or removed. If keys are not unique, more items are encoded than necessary.
	key func(*T) string
	// fingerprint is what the cache keeps of an item. same must return false for those of items with different encodings.
	fingerprint func(*T) F
	same        func(a, b F) bool
	encode      func(*T) ([]byte, error)
}

// listCache describes the items of a list as they were last saved. The size of a line is 0 if the item has not been encoded.
type listCache[F any] struct {
	items []cachedItem[F]
	lines []line
}

type cachedItem[F any] struct {
	key         string
	fingerprint F
}

// addTo adds the list to a document. It encodes the items that have changed. With allTexts, it also encodes those whose lines have no text.
func (l list[T, F]) addTo(d *document, items []T, cache *listCache[F], allTexts bool) error {
	if len(items) == 0 {
		*cache = listCache[F]{}
		return nil
	}
	// No comma follows the last item, so its line is not cached.
	last, err := l.encode(&items[len(items)-1])
	if err != nil {
		return err
	}
	items = items[:len(items)-1]
	l.align(cache, items)
	for i := range items {
		known := &cache.lines[i]
		unusable := known.size == 0 || (allTexts && known.text == nil)
		fingerprint := l.fingerprint(&items[i])
		if unusable || !l.same(cache.items[i].fingerprint, fingerprint) {
			text, err := l.encode(&items[i])
			if err != nil {
				return err
			}
			*known = newLine(append(text, ','))
		}
		cache.items[i] = cachedItem[F]{key: l.key(&items[i]), fingerprint: fingerprint}
	}
	d.add(`,"` + l.field + `":[`)
	*d = append(*d, cache.lines, []line{newLine(last)})
	d.add("]")
	return nil
}

// align moves each entry of the cache to the position of the item with its key.
func (l list[T, F]) align(cache *listCache[F], items []T) {
	if l.aligned(cache.items, items) {
		return
	}
	positions := make(map[string]int, len(cache.items))
	for i := range cache.items {
		positions[cache.items[i].key] = i
	}
	next := listCache[F]{items: make([]cachedItem[F], len(items)), lines: make([]line, len(items))}
	for i := range items {
		if from, found := positions[l.key(&items[i])]; found {
			next.items[i] = cache.items[from]
			next.lines[i] = cache.lines[from]
		}
	}
	*cache = next
}

func (l list[T, F]) aligned(a []cachedItem[F], b []T) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range a {
		if a[i].key != l.key(&b[i]) {
			return false
		}
	}
	return true
}
