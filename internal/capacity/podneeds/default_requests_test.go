package podneeds

import (
	"maps"
	"reflect"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/drover-sh/drover/capacity"
)

func TestALimitWithoutARequestIsTheRequest(t *testing.T) {
	for text, want := range map[string]capacity.Resources{
		`{containers: [{resources: {limits: {cpu: 2, memory: 8}, requests: {cpu: 1}}}]}`:                     {"cpu": 1000, "memory": 8},
		`{containers: [{resources: {limits: {cpu: 2}, requests: {cpu: 0}}}]}`:                                {},
		`{containers: [{resources: {limits: {cpu: 1}}}], initContainers: [{resources: {limits: {cpu: 3}}}]}`: {"cpu": 3000},
		`{containers: [{resources: {limits: {cpu: 1}}}], resources: {limits: {cpu: 4, memory: 8}}}`:          {"cpu": 1000, "memory": 8},
	} {
		var spec corev1.PodSpec
		if err := yaml.UnmarshalStrict([]byte(text), &spec); err != nil {
			t.Fatal(err)
		}
		before := spec.DeepCopy()
		if got := RequestsOf(&spec); !maps.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", text, got, want)
		}
		if !reflect.DeepEqual(before, &spec) {
			t.Errorf("%s: the spec was changed", text)
		}
	}
}
