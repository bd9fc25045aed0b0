// Package digest hashes values to the IDs of profiles and sets. These IDs are stored, so the encoding never changes. Start reading at Encoder.
package digest

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
)

// Encoder encodes values unambiguously: each text and list is preceded by its length. The zero value is empty.
type Encoder []byte

// Number adds a number.
func (e *Encoder) Number(n int64) { *e = binary.AppendVarint(*e, n) }

// Count adds a length, or a negative mark that differs from all lengths.
func (e *Encoder) Count(n int) { e.Number(int64(n)) }

// Text adds a text.
func (e *Encoder) Text(s string) {
	e.Count(len(s))
	*e = append(*e, s...)
}

// Texts adds a list of texts.
func (e *Encoder) Texts(list []string) {
	e.Count(len(list))
	for _, s := range list {
		e.Text(s)
	}
}

// Sum returns 16 hex characters.
func (e *Encoder) Sum() string {
	h := sha256.Sum256(*e)
	return hex.EncodeToString(h[:8])
}
