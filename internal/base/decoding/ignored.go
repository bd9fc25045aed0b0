package decoding

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/go-logr/logr"
)

// WarnOfLaterDocuments logs an error if anything follows the first document of a file. It is for components, which use only that document.
// They do not refuse the file, as released versions accept it.
func WarnOfLaterDocuments(log logr.Logger, path string, data []byte) {
	if err := checkOneDocument(data); err != nil {
		log.Error(err, "Using only the first YAML document of the file; move the rest into it, or remove it", "file", path)
	}
}

func checkOneDocument(data []byte) error {
	s := &splitter{file: "the file"}
	err := s.split(data)
	if len(s.documents) > 1 {
		return fmt.Errorf("a second document starts in line %d", s.documents[1].source.line)
	}
	return cmp.Or(err, cmp.Or(s.warnings...))
}

// Ignored returns warnings about the objects that a command does not use, and the result of Overwritten. An object without a kind is
// probably a mistake, so each has its own warning.
func (m *Manifests) Ignored(used func(Object) bool) (warnings []error) {
	if err := m.Overwritten(); err != nil {
		warnings = append(warnings, err)
	}
	var others []Object
	for _, o := range slices.DeleteFunc(slices.Clone(m.Objects), used) {
		if o.Kind == "" {
			warnings = append(warnings, fmt.Errorf("%s: the object has no kind, and is ignored", o.Position))
		} else {
			others = append(others, o)
		}
	}
	if len(others) > 0 {
		warnings = append(warnings, fmt.Errorf("%s: other objects are ignored: %s", m.File, countKinds(others)))
	}
	return warnings
}
