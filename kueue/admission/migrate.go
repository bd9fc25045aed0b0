package admission

import (
	"fmt"
	"hash/fnv"
)

// earlierPromiseAnnotation is promiseAnnotation of release b39c076. It differs for checks with long names.
func earlierPromiseAnnotation(check string) string {
	if len(check) <= 55 {
		return annotationPromise + check
	}
	h := fnv.New64a()
	_, _ = h.Write([]byte(check))
	return fmt.Sprintf("%s%s-%016x", annotationPromise, check[:38], h.Sum64())
}
