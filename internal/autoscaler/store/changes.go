package store

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"

	strictjson "sigs.k8s.io/json"

	"github.com/drover-sh/drover/internal/protocol"
)

// changesVersion is the version of the form changes. It continues the versions of the record.
const changesVersion = 5

// changes is the stored form of a large record or roll-up. It says how to make the JSON text from the lines of a base and from other lines.
type changes struct {
	// Writer is added by Store.commit.
	Writer  string `json:"writer,omitempty"`
	Version int    `json:"version"`
	// Base is the name of an object in the cluster's folder, and Checksum is its CRC-32.
	Base     string `json:"base"`
	Checksum uint32 `json:"checksum"`
	Parts    []part `json:"parts"`
}

// part is Count lines of the base, whose first line has the number 0, or else one line with a Text.
type part struct {
	From  int    `json:"from,omitempty"`
	Count int    `json:"count,omitempty"`
	Text  string `json:"text,omitempty"`
}

// changesStart tells changes from a complete object without parsing all of it.
var changesStart = regexp.MustCompile(`^\s*{\s*("writer":\s*"[^"]*",\s*)?"version":\s*\d+,\s*"base":`)

// decodeChanges reads an object that matches changesStart.
func decodeChanges(data []byte) (*changes, error) {
	var c changes
	unknown, err := strictjson.UnmarshalStrict(data, &c)
	if c.Version != 0 && c.Version != changesVersion {
		return nil, fmt.Errorf("version: %d: this program reads changes of version %d", c.Version, changesVersion)
	}
	if err := cmp.Or(err, errors.Join(unknown...)); err != nil {
		return nil, err
	}
	if _, valid := parseBaseName(c.Base); !valid {
		return nil, fmt.Errorf("base: %q: must have the form base-<number>-<letters and digits>.json", c.Base)
	}
	return &c, nil
}

// apply returns the JSON text, given that of the base.
func (c *changes) apply(baseText []byte) ([]byte, error) {
	if sum := crc32.ChecksumIEEE(baseText); sum != c.Checksum {
		return nil, fmt.Errorf("checksum: %d: the base %s has %d", c.Checksum, c.Base, sum)
	}
	lines := slices.Collect(bytes.Lines(baseText))
	var texts [][]byte
	for i, p := range c.Parts {
		if p.From < 0 || p.Count < 0 || p.Count > len(lines)-p.From {
			return nil, fmt.Errorf("parts[%d]: %d lines from %d: the base %s has %d lines", i, p.Count, p.From, c.Base, len(lines))
		}
		if p.Count > 0 {
			texts = append(texts, lines[p.From:p.From+p.Count]...)
		} else {
			texts = append(texts, []byte(p.Text), newline)
		}
	}
	return slices.Concat(texts...), nil
}

// base is what a process keeps of a base, to find the lines that a later document shares with it.
type base struct {
	name     string
	checksum uint32
	size     int
	sums     []protocol.Sum
	// numbers has the number of the first line with each sum.
	numbers map[protocol.Sum]int32
	// written is the total size of the changes that were saved with this base.
	written int
	// cache has lines without text only if this base has them.
	cache *cache
}

func newBase(name string, text []byte) *base {
	count := bytes.Count(text, newline)
	b := &base{name: name, checksum: crc32.ChecksumIEEE(text), size: len(text), sums: make([]protocol.Sum, 0, count),
		numbers: make(map[protocol.Sum]int32, count), cache: &cache{}}
	for l := range bytes.Lines(text) {
		sum := newLine(bytes.TrimSuffix(l, newline)).sum
		if _, seen := b.numbers[sum]; !seen {
			b.numbers[sum] = int32(len(b.sums))
		}
		b.sums = append(b.sums, sum)
	}
	return b
}

// encodeChanges returns a document in the form changes. It drops the text of the lines that the base has.
func (b *base) encodeChanges(d document) ([]byte, error) {
	c := changes{Version: changesVersion, Base: b.name, Checksum: b.checksum}
	for _, section := range d {
		for i := range section {
			l := &section[i]
			if len(c.Parts) > 0 && b.extend(&c.Parts[len(c.Parts)-1], l.sum) {
				l.text = nil
			} else if number, found := b.numbers[l.sum]; found {
				l.text = nil
				c.Parts = append(c.Parts, part{From: int(number), Count: 1})
			} else {
				c.Parts = append(c.Parts, part{Text: string(l.text)})
			}
		}
	}
	return json.Marshal(c)
}

// extend adds a line to a part if it is the next one in the base.
func (b *base) extend(p *part, sum protocol.Sum) bool {
	next := p.From + p.Count
	if p.Count == 0 || next == len(b.sums) || b.sums[next] != sum {
		return false
	}
	p.Count++
	return true
}
