// Package terminal keeps users' text from controlling a terminal. It escapes control characters, line breaks, tabs and the marks that change
// the direction of text. It never changes other text, or the values in JSON and YAML. Start reading at Printer.
package terminal

import (
	"io"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// isUnsafe reports whether a terminal may take a character as a command.
func isUnsafe(r rune) bool {
	return unicode.In(r, unicode.Cc, unicode.Bidi_Control, unicode.Zl, unicode.Zp)
}

// IsSafe reports whether a string has nothing to escape.
func IsSafe(s string) bool {
	return utf8.ValidString(s) && !strings.ContainsFunc(s, isUnsafe)
}

// escape writes unsafe characters and invalid bytes as Go does, such as \n, \x1b and \u202e. It leaves the characters in keep as they are.
func escape(s, keep string) string {
	var out strings.Builder
	for s != "" {
		_, size := utf8.DecodeRuneInString(s)
		character := s[:size]
		s = s[size:]
		if !IsSafe(character) && !strings.Contains(keep, character) {
			character = strings.Trim(strconv.QuoteToASCII(character), `"`)
		}
		out.WriteString(character)
	}
	return out.String()
}

// NewWriter returns a writer for text that already has its layout, such as a log. It escapes all but line breaks and tabs. Each write must
// have whole characters.
func NewWriter(out io.Writer) io.Writer { return writer{out: out} }

type writer struct{ out io.Writer }

// Write implements io.Writer.
func (w writer) Write(data []byte) (int, error) {
	if _, err := io.WriteString(w.out, escape(string(data), "\n\t")); err != nil {
		return 0, err
	}
	return len(data), nil
}
