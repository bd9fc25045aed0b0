package reference

import (
	"maps"
	"reflect"
	"slices"
	"testing"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
)

// The defaults are not compared, as some of them depend on other fields of the offering.
func TestThePageOnOfferingsHasExactlyTheFieldsOfAnOffering(t *testing.T) {
	var want []string
	for _, f := range fieldsOf(reflect.TypeFor[configv1alpha1.Offering](), field{path: "offerings"}) {
		want = append(want, f.path)
	}
	slices.Sort(want)
	got := slices.Sorted(maps.Keys(readPage(t, "../../../docs/offerings.md")))
	if !slices.Equal(got, want) {
		t.Errorf("the page has the fields\n%v, want\n%v", got, want)
	}
}
