package v1alpha1

import (
	"errors"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"sigs.k8s.io/yaml"

	"github.com/drover-sh/drover/internal/base/decoding"
	"github.com/drover-sh/drover/internal/base/limited"
)

// GroupVersion is the apiVersion of every configuration file: config.drover.sh/v1alpha1.
var GroupVersion = schema.GroupVersion{Group: "config.drover.sh", Version: "v1alpha1"}

// Configuration is the content of a configuration file.
//
// +kubebuilder:object:generate=false
type Configuration interface {
	runtime.Object
	// Default sets the fields that are empty.
	Default()
	// Validate returns an error for each wrong field, with its path and value.
	Validate() field.ErrorList
	// Kind is the field kind of the file.
	Kind() string
}

// Load reads the YAML file at path into c, sets defaults and validates it. Unknown fields, duplicate fields, a wrong apiVersion or kind, and
// a second YAML document are errors, too. Errors name the file, the field and the value. Files of earlier releases are converted.
func Load(path string, c Configuration) error {
	data, err := limited.ReadFile(path, limited.File)
	if err != nil {
		return fmt.Errorf("reading configuration: %w", err)
	}
	if err := Decode(data, c); err != nil {
		return fmt.Errorf("configuration file %s: %w", path, err)
	}
	return nil
}

// Decode is Load for data in memory.
func Decode(data []byte, c Configuration) error {
	data, err := decoding.OnlyDocument(data)
	if err != nil {
		return err
	}
	var meta metav1.TypeMeta
	if err := yaml.Unmarshal(data, &meta); err != nil {
		return fmt.Errorf("reading apiVersion and kind: %w", err)
	}
	if want := GroupVersion.String(); meta.APIVersion != want {
		return field.Invalid(field.NewPath("apiVersion"), meta.APIVersion, "must be "+want)
	}
	if want := c.Kind(); meta.Kind != want {
		return field.Invalid(field.NewPath("kind"), meta.Kind, "must be "+want)
	}
	data, from, err := convert(data, c)
	if err != nil {
		return err
	}
	if err := decoding.Strict(data, c); err != nil {
		if wrong, is := errors.AsType[*field.Error](err); is {
			return from.restore(field.ErrorList{wrong}).ToAggregate()
		}
		return err
	}
	c.Default()
	return from.restore(c.Validate()).ToAggregate()
}
