package inputs

import (
	"os"
	"path/filepath"
	"reflect"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"sigs.k8s.io/yaml"

	"github.com/drover-sh/drover/internal/harness/controlplane"
)

// The test fails when a new version of Karpenter in hack/machines adds a kind or a field.
func TestTheOutlinesHaveAllFieldsOfKarpentersCRDs(t *testing.T) {
	module, err := controlplane.ModuleDir("../../../hack/machines", "sigs.k8s.io/karpenter")
	if err != nil {
		t.Fatal(err)
	}
	files, _ := filepath.Glob(filepath.Join(module, "pkg/apis/crds/karpenter.*.yaml"))
	if len(files) == 0 {
		t.Fatalf("%s has no CRDs", module)
	}
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		var crd apiextensionsv1.CustomResourceDefinition
		if err := yaml.Unmarshal(data, &crd); err != nil {
			t.Fatal(err)
		}
		for _, version := range crd.Spec.Versions {
			known, err := WithKarpenter().find(crd.Spec.Group+"/"+version.Name, crd.Spec.Names.Kind)
			if err != nil {
				t.Error(err)
			}
			if known.goType != nil {
				checkFields(t, crd.Spec.Names.Kind, version.Schema.OpenAPIV3Schema, known.goType)
			}
		}
	}
}

func checkFields(t *testing.T, path string, schema *apiextensionsv1.JSONSchemaProps, goType reflect.Type) {
	t.Helper()
	if goType.Kind() == reflect.Slice {
		checkFields(t, path+"[]", schema.Items.Schema, goType.Elem())
	}
	if goType.Kind() != reflect.Struct || goType.Name() != "" { // a type with a name is one of Kubernetes
		return
	}
	fields := map[string]reflect.Type{}
	for field := range goType.Fields() {
		fields[field.Tag.Get("json")] = field.Type
	}
	for name, property := range schema.Properties {
		if fields[name] == nil {
			t.Errorf("outlines/karpenter.yaml lacks %s.%s", path, name)
			continue
		}
		checkFields(t, path+"."+name, &property, fields[name])
	}
}
