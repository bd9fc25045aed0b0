package scenario

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/base/decoding"
)

// maxSubjects is how many objects a remark names.
const maxSubjects = 3

// remarks has, for each sentence, the objects that it is about.
type remarks map[string]sets.Set[string]

func (r remarks) add(sentence string, subjects ...string) {
	if r[sentence] == nil {
		r[sentence] = sets.New[string]()
	}
	r[sentence].Insert(subjects...)
}

// addCounts adds a sentence with the number of objects of each kind, if there are any.
func (r remarks) addCounts(sentence string, kinds map[string]int) {
	if len(kinds) > 0 {
		r.add(sentence + ": " + decoding.DescribeCounts(kinds))
	}
}

func (r remarks) lines() (lines []string) {
	for _, line := range slices.Sorted(maps.Keys(r)) {
		subjects := sets.List(r[line])
		if len(subjects) > 0 {
			line += ": " + strings.Join(subjects[:min(len(subjects), maxSubjects)], ", ")
		}
		if len(subjects) > maxSubjects {
			line += fmt.Sprintf(" and %d more", len(subjects)-maxSubjects)
		}
		lines = append(lines, line+".")
	}
	return lines
}
