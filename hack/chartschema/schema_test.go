package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/base/decoding"
)

const schemaFile = "../../manifests/chart/values.schema.json"

// validator checks JSON against a definition of the chart, with the library that Helm uses.
func validator(t *testing.T, definition string) func(text string) error {
	t.Helper()
	compiled, err := jsonschema.NewCompiler().Compile(schemaFile + "#/$defs/" + definition)
	if err != nil {
		t.Fatal(err)
	}
	return func(text string) error {
		value, err := jsonschema.UnmarshalJSON(strings.NewReader(text))
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		return compiled.Validate(value)
	}
}

func TestTheGeneratorRestoresTheChartsSchema(t *testing.T) {
	want, err := os.ReadFile(schemaFile)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "schema.json")
	if err := os.WriteFile(file, bytes.ReplaceAll(want, []byte("disableReclaim"), []byte("stale")), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := update(file); err != nil {
		t.Fatal(err)
	}
	if got, _ := os.ReadFile(file); !bytes.Equal(got, want) {
		t.Errorf("%s is stale: run make generate", schemaFile)
	}
}

// documents returns JSON that has each kind of value in each place of a type. In format, %s stands for the value of that type.
// It leaves out what is validated or converted, as the decoder alone does not judge that.
func documents(t reflect.Type, format string) (all []string) {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t == reflect.TypeFor[[]byte]() {
		return []string{fmt.Sprintf(format, `"YQ=="`), fmt.Sprintf(format, `[1]`), fmt.Sprintf(format, `1`)}
	}
	values := []string{`null`, `true`, `0`, `-1`, `1.5`, `3000000000`, `""`, `[]`, `{}`, `{"misspelt": 1}`, `{"misspelt": null}`}
	if specialTypes[t]["enum"] == nil {
		values = append(values, `"text"`, `"1"`, `"5m"`, `"5min"`, `"1Gi"`, `"1GB"`, `"2027-01-01T00:00:00Z"`)
	}
	for _, value := range values {
		all = append(all, fmt.Sprintf(format, value))
	}
	switch {
	case t.Kind() == reflect.Slice:
		all = append(all, documents(t.Elem(), fmt.Sprintf(format, `[%s]`))...)
	case t.Kind() == reflect.Map:
		all = append(all, documents(t.Elem(), fmt.Sprintf(format, `{"key": %s}`))...)
	case t.Kind() == reflect.Struct && !decodesItself(t):
		for _, field := range reflect.VisibleFields(t) {
			name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			if name != "" && specialFields[t][name] == nil && typeFields(t)[name] == nil {
				all = append(all, fmt.Sprintf(format, `{"`+strings.ToUpper(name)+`": null}`))
				all = append(all, documents(field.Type, fmt.Sprintf(format, `{"`+name+`": %s}`))...)
			}
		}
	}
	return all
}

func TestSchemaAndDecoderAgreeOnEachField(t *testing.T) {
	for _, root := range slices.Concat(roots, pluginArgs) {
		t.Run(root.Name(), func(t *testing.T) {
			validate := validator(t, nameOf(root))
			for _, text := range documents(root, "%s") {
				agree(t, text, validate(text), decoding.Strict([]byte(text), reflect.New(root).Interface()))
			}
		})
	}
}

func agree(t *testing.T, text string, ofSchema, ofDecoder error) {
	t.Helper()
	if (ofSchema == nil) != (ofDecoder == nil) {
		t.Errorf("%s\nerror of the schema: %v\nerror of the decoder: %v", text, ofSchema, ofDecoder)
	}
}

func TestSchemaAndDecoderAgreeOnDurationsAndQuantities(t *testing.T) {
	parts := strings.Split("|0|1|.|-|+|ns|us|µs|μs|ms|s|m|h|d|n|u|k|K|Ki|M|Gi|T|B|e3", "|")
	for definition, into := range map[string]any{"Duration": &metav1.Duration{}, "Quantity": &resource.Quantity{}} {
		validate := validator(t, definition)
		for _, first := range parts {
			for _, second := range parts {
				for _, start := range []string{"", "1", "-1.5", "1h"} {
					text := `"` + start + first + second + `"`
					agree(t, text, validate(text), decoding.Strict([]byte(text), into))
				}
			}
		}
	}
}

func TestSchemaAndProgramAgreeOnValidatedAndConvertedFields(t *testing.T) {
	const (
		autoscaler = "tls: {insecure: true}, provider: {grpc: {address: a}}, "
		today      = "name: a, allocatable: {cpu: 1}, domains: [{name: a}], "
		earlier    = "name: a, resources: {cpu: 1}, "
		nodes      = `1 0 -1 1.5 "1" "-1" 10% +10% -10% 1.5% ten "" null true`
		quantities = `1 0.5 "1" 500m 1Gi 1GB "1e3" "" true []`
	)
	offerings := reflect.TypeFor[configv1alpha1.OfferingList]()
	for _, test := range []struct {
		kind           reflect.Type
		fields, values string
	}{
		{reflect.TypeFor[configv1alpha1.AutoscalerConfiguration](), autoscaler + "policy: {disruptionBudgets: [{nodes: %s}]}", nodes},
		{reflect.TypeFor[configv1alpha1.AutoscalerConfiguration](), autoscaler + "policy: {replacement: {maxNodes: %s}}", nodes},
		{reflect.TypeFor[configv1alpha1.AutoscalerConfiguration](), autoscaler + "listenAddress: %s", `":https" ":443" 443`},
		{reflect.TypeFor[configv1alpha1.VNAffinityArgs](), "objects: {mode: %s}", `Domains Domain`},
		{reflect.TypeFor[configv1alpha1.VNAffinityArgs](), "objects: {namespace: a, watchGroup: a, mode: %s}", `Owners Owner "" null`},
		{reflect.TypeFor[configv1alpha1.VNAffinityArgs](), "schedulers: %s", `null {}`},
		{offerings, today + "availability: %s", `High Medium Low None high "" null 1`},
		{offerings, today + "taints: %s", `null [] {} [1]`},
		{offerings, today + "taints: [{key: a, effect: %s}]", `NoSchedule PreferNoSchedule NoExecute Never`},
		{offerings, today + "taints: [{key: a, effect: NoSchedule, %s: b}]", `value values`},
		{offerings, "name: a, domains: [{name: a}], allocatable: {cpu: %s}", quantities},
		{offerings, "name: a, domains: [{zone: a}], resources: {cpu: %s}", quantities},
		{offerings, earlier + "domains: [{zone: a}], taints: [%q]", `a=b:NoSchedule a:NoExecute a=:PreferNoSchedule a:Never a`},
		{offerings, earlier + "domains: [{zone: %s}]", `a 1 null`},
		{offerings, earlier + "domains: [{zone: a, rack: %s}]", `a "" 1 null`},
		{offerings, earlier + "domains: [{zone: a, count: %s}]", `1 "1" 1.5 null`},
	} {
		definition := nameOf(test.kind)
		if test.kind == offerings {
			definition = nameOf(reflect.TypeFor[configv1alpha1.Offering]())
		}
		validate := validator(t, definition)
		for value := range strings.FieldsSeq(test.values) {
			fields := fmt.Sprintf(test.fields, value)
			text, err := yaml.YAMLToJSON([]byte("{" + fields + "}"))
			if err != nil {
				t.Fatal(err)
			}
			if test.kind == offerings {
				fields = "offerings: [{" + fields + "}]"
			}
			file := fmt.Appendf(nil, "{apiVersion: %s, kind: %s, %s}", configv1alpha1.GroupVersion, test.kind.Name(), fields)
			into := reflect.New(test.kind).Interface().(configv1alpha1.Configuration)
			agree(t, fields, validate(string(text)), configv1alpha1.Decode(file, into))
		}
	}
}
