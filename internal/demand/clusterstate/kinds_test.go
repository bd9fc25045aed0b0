package clusterstate

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// A new method such as UpsertFoo(*corev1.Foo) needs a row in Kinds. Otherwise no program would call it.
func TestKindsHasEachKindThatARollupTakes(t *testing.T) {
	for method := range reflect.TypeFor[*podneeds.Rollup]().Methods() {
		if !strings.HasPrefix(method.Name, "Upsert") || !method.Type.In(1).Implements(reflect.TypeFor[client.Object]()) {
			continue
		}
		if !slices.ContainsFunc(Kinds, func(k Kind) bool { return k.Type == method.Type.In(1) }) {
			t.Errorf("Kinds has no row for %s", method.Name)
		}
	}
}
