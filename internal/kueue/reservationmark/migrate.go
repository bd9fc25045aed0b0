package reservationmark

import (
	"fmt"
	"hash/fnv"
)

// EarlierAnnotation is the stored form of Annotation that shortens a long name of a check with a 64-bit FNV hash.
func EarlierAnnotation(check string) string {
	if len(check) <= 55 {
		return Prefix + check
	}
	h := fnv.New64a()
	_, _ = h.Write([]byte(check))
	return fmt.Sprintf("%s%s-%016x", Prefix, check[:38], h.Sum64())
}
