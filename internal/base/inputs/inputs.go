// Package inputs reads the manifests that users give to commands. Like kubectl, it refuses unknown fields of known kinds, and unknown kinds of
// known groups. It never sees the objects that a command gets from a cluster. Start reading at Reader.Manifests.
//
// # Forms
//
//   - YAML with any number of documents. Empty documents, comments and Helm's lines "Pulled:" and "Digest:" are skipped.
//   - JSON, also several values after each other, or an array.
//   - A List, or a typed list such as EC2NodeClassList.
//   - UTF-8, or UTF-16 with a byte order mark, with any line endings.
//
// # Mistakes
//
// The groups of Kubernetes and of Drover are always known. A group without a dot, such as "app", is a misspelt one of these. A command may
// also know Karpenter's groups, and those of the workloads that the simulator reads. Objects of other groups are skipped.
//
// Names are case-sensitive. A key that is repeated with another value is a mistake, and an unknown field in a status is none. An error
// leaves out a value that may be a secret. The package does not apply all rules of the API server: for example, it does not compare a selector
// with the labels of its template.
//
// The flag --validate never admits a mistake that can hide objects: a broken document, a missing kind or apiVersion, a missing "---" between
// two objects, a missing dash before an item, or a list whose end is cut off.
package inputs

import (
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/base/decoding"
	"github.com/drover-sh/drover/internal/base/limited"
	"github.com/drover-sh/drover/internal/base/terminal"
)

// Reader reads the files of one command.
type Reader struct {
	// Stdin is the file with the path "-".
	Stdin io.Reader
	// Stderr gets the mistakes that ValidationWarn admits.
	Stderr     io.Writer
	Validation Validation
}

// Bytes returns the content of a file.
func (r Reader) Bytes(path string, limit limited.Size) ([]byte, error) {
	if path != "-" {
		return limited.ReadFile(path, limit)
	}
	data, err := limited.ReadAll(r.Stdin, limit)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", decoding.NameOf(path), err)
	}
	return data, nil
}

// Manifests returns the objects in a file, after Check.
func (r Reader) Manifests(path string, limit limited.Size, kinds *Kinds) (*decoding.Manifests, error) {
	data, err := r.Bytes(path, limit)
	if err != nil {
		return nil, err
	}
	manifests, err := decoding.ReadManifests(path, data)
	if err != nil {
		return nil, err
	}
	return manifests, r.Check(manifests, kinds.ForFile(data))
}

// Check requires that each object has an apiVersion and a kind, and checks the objects whose groups are known. It sets Object.Decoded.
func (r Reader) Check(manifests *decoding.Manifests, kinds *Kinds) error {
	mistakes, err := findMistakes(manifests, kinds)
	if err != nil {
		return err
	}
	switch {
	case len(mistakes) == 0 || r.Validation == ValidationIgnore:
	case r.Validation == ValidationWarn:
		for _, mistake := range mistakes {
			terminal.NewPrinter(r.Stderr).Println("Warning:", mistake)
		}
	default:
		advice := errors.New("if the file is for a newer Kubernetes or a newer operator, try --validate=warn; other checks still apply")
		return errors.Join(append(mistakes, advice)...)
	}
	return nil
}

// maxMistakes is how many different mistakes of a file are named.
const maxMistakes = 20

// findMistakes returns what ValidationWarn admits. If several objects of a kind have the same mistake, it returns only the first.
func findMistakes(manifests *decoding.Manifests, kinds *Kinds) (mistakes []error, _ error) {
	type sameMistake struct{ apiVersion, kind, field string }
	seen := sets.New[sameMistake]()
	add := func(o *decoding.Object, field string, mistake error) {
		key := sameMistake{apiVersion: o.APIVersion, kind: o.Kind, field: field}
		if !seen.Has(key) && seen.Len() < maxMistakes {
			mistakes = append(mistakes, o.Wrap(mistake))
		}
		seen.Insert(key)
	}
	for i := range manifests.Objects {
		o := &manifests.Objects[i]
		if o.Kind == "" {
			return nil, o.Wrap(errors.New("the document has no kind"))
		}
		if o.APIVersion == "" {
			return nil, o.Wrap(errors.New("the document has no apiVersion"))
		}
		known, err := kinds.find(o.APIVersion, o.Kind)
		if known.removed {
			err = kinds.checkRemoved(o)
		}
		if err != nil {
			add(o, "", err)
		}
		if known.goType == nil {
			continue
		}
		fields, err := decode(o, known.goType)
		if err != nil && known.needsValidValues {
			return nil, o.Wrap(err)
		}
		for _, mistake := range fields {
			add(o, mistake.Path, mistake)
		}
		for _, wrong := range kinds.wrongValues(o) {
			add(o, wrong.Field, wrong)
		}
	}
	if more := seen.Len() - len(mistakes); more > 0 {
		mistakes = append(mistakes, fmt.Errorf("%s has %d more mistakes", manifests.File, more))
	}
	return mistakes, nil
}

// decode returns the unknown and repeated fields of an object. It leaves out the status, as a newer cluster may have written it.
func decode(o *decoding.Object, goType reflect.Type) ([]decoding.Mistake, error) {
	decoded := reflect.New(goType).Interface()
	mistakes, err := decoding.Unmarshal(o.JSON, decoded)
	if err == nil {
		o.Decoded = decoded
	}
	mistakes = slices.DeleteFunc(mistakes, func(m decoding.Mistake) bool { return strings.HasPrefix(m.Path, "status.") })
	return append(o.RepeatedKeys(), mistakes...), decoding.WithoutSecrets(err)
}
