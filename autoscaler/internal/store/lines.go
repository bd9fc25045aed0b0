package store

import (
	"bytes"
	"encoding/json"
	"hash/maphash"
)

// line is a line of a JSON text. Lines are equal if their sums are.
type line struct {
	sum  lineSum
	size int
	// text is nil once the base is known to have the line.
	text []byte
}

// lineSum is a hash of 128 bits. It is never stored, and its seeds are random, so no sender can choose two lines with the same one.
type lineSum [2]uint64

var seeds = [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}

func newLine(text []byte) line {
	return line{sum: lineSum{maphash.Bytes(seeds[0], text), maphash.Bytes(seeds[1], text)}, size: len(text), text: text}
}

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
type list[T any] struct {
	field string
	// key finds an item again after others were added or removed. If keys are not unique, more items are encoded than necessary.
	key func(*T) string
	// same must return false if the items have different encodings.
	same   func(a, b *T) bool
	encode func(*T) ([]byte, error)
}

// listCache has the items of a list as they were last saved, and their lines. The size of a line is 0 if the item has not been encoded.
type listCache[T any] struct {
	items []T
	lines []line
}

// addTo adds the list to a document. It encodes the items that have changed. With allTexts, it also encodes those whose lines have no text.
func (l list[T]) addTo(d *document, items []T, cache *listCache[T], allTexts bool) error {
	if len(items) == 0 {
		*cache = listCache[T]{}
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
		unusable := known.size == 0 || allTexts && known.text == nil
		if unusable || !l.same(&cache.items[i], &items[i]) {
			text, err := l.encode(&items[i])
			if err != nil {
				return err
			}
			*known = newLine(append(text, ','))
		}
		cache.items[i] = items[i]
	}
	d.add(`,"` + l.field + `":[`)
	*d = append(*d, cache.lines, []line{newLine(last)})
	d.add("]")
	return nil
}

// align moves each entry of the cache to the position of the item with its key.
func (l list[T]) align(cache *listCache[T], items []T) {
	if l.aligned(cache.items, items) {
		return
	}
	positions := make(map[string]int, len(cache.items))
	for i := range cache.items {
		positions[l.key(&cache.items[i])] = i
	}
	next := listCache[T]{items: make([]T, len(items)), lines: make([]line, len(items))}
	for i := range items {
		if from, found := positions[l.key(&items[i])]; found {
			next.items[i], next.lines[i] = cache.items[from], cache.lines[from]
		}
	}
	*cache = next
}

func (l list[T]) aligned(a, b []T) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range a {
		if l.key(&a[i]) != l.key(&b[i]) {
			return false
		}
	}
	return true
}
