package decoding

import (
	"bytes"
	"errors"
	"regexp"

	"k8s.io/apimachinery/pkg/api/resource"
	kjson "sigs.k8s.io/json"
)

// Parsing or comparing a quantity such as 1e-999999999 takes hours. So this file finds such quantities before they are parsed.

var errLongQuantity = errors.New("a quantity may have at most 100 digits, and its exponent at most two")

// longNumber matches the numbers that exceed these limits.
var longNumber = regexp.MustCompile(`^[-+]?([0-9.]*[eE][-+]?[0-9]{3,}|[0-9.]{101,}[a-zA-Z]*[-+]?[0-9]*)$`)

// ParseQuantity is resource.ParseQuantity, except that it refuses a long quantity.
func ParseQuantity(text string) (resource.Quantity, error) {
	if isLongNumber([]byte(text)) {
		return resource.Quantity{}, errLongQuantity
	}
	return resource.ParseQuantity(text)
}

func isLongNumber(text []byte) bool {
	text = bytes.TrimSpace(text)
	return len(text) > 3 && (startsNumber(text[0]) || text[0] == 'e' || text[0] == 'E') && longNumber.Match(text)
}

func startsNumber(c byte) bool { return (c >= '0' && c <= '9') || c == '-' || c == '+' || c == '.' }

// checkQuantities returns an error if decoding the data would parse a long quantity. Other fields may have the same text, such as a label
// with the commit 1234e567. To tell them apart, it decodes a copy in which each long number is a text that is no quantity.
func checkQuantities(data []byte, into any) error {
	masked := maskLongNumbers(data)
	if masked == nil {
		return nil
	}
	if errors.Is(kjson.UnmarshalCaseSensitivePreserveInts(masked, emptyLike(into)), resource.ErrFormatWrong) {
		return errLongQuantity
	}
	return nil
}

// maskLongNumbers replaces the long numbers in JSON, with or without quotes. It returns nil if there are none.
func maskLongNumbers(data []byte) (masked []byte) {
	copied := 0
	for start := 0; start < len(data); {
		if data[start] != '"' && !startsNumber(data[start]) {
			start++
			continue
		}
		end := start + lengthOfValue(data[start:])
		if isLongNumber(bytes.TrimSuffix(bytes.TrimPrefix(data[start:end], quote), quote)) {
			masked = append(masked, data[copied:start]...)
			masked = append(masked, `"?"`...)
			copied = end
		}
		start = end
	}
	if masked == nil {
		return nil
	}
	return append(masked, data[copied:]...)
}

var quote = []byte(`"`)

// lengthOfValue returns the length of the string or the number with which JSON starts.
func lengthOfValue(data []byte) int {
	isString := data[0] == '"'
	for i := 1; i < len(data); i++ {
		switch c := data[i]; {
		case isString && c == '\\':
			i++
		case isString && c == '"':
			return i + 1
		case !isString && !startsNumber(c) && c != 'e' && c != 'E':
			return i
		}
	}
	return len(data)
}
