package decoding

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

type sized struct {
	After  metav1.Duration     `json:"after"`
	Commit string              `json:"commit"`
	Sizes  []resource.Quantity `json:"sizes"`
}

func TestALongQuantityIsRefusedBeforeItIsParsed(t *testing.T) {
	for _, value := range []string{`"1e999999999"`, `"1e-999999999"`, `1e-999999999`, `-1.5E+100`, `" +.5e-999999999 "`, "\"\u00a01e-999999999\"",
		`"\u0031e-999999999"`, `"e999999999"`, `"` + strings.Repeat("9", 1000) + `Ki"`} {
		err := Strict([]byte(`{"commit": "\"\\", "sizes": ["1", `+value+`]}`), &sized{})
		if got := fmt.Sprint(err); !strings.HasPrefix(got, "sizes[1]: Invalid value: ") || !strings.HasSuffix(got, errLongQuantity.Error()) || len(got) > 400 {
			t.Errorf("%.20s: got %.500s, want a short error with the field and the limit", value, got)
		}
	}
	if err := Strict([]byte(`{"commit": 1, "sizes": ["1e-999999999"], "after": "soon"}`), &sized{}); err == nil {
		t.Error("a long quantity among other wrong values is accepted")
	}
}

func TestOtherFieldsMayLookLikeALongQuantity(t *testing.T) {
	var got sized
	if err := Strict([]byte(`{"commit": "1234e567", "sizes": ["1e99", "2Ei", 3e2]}`), &got); err != nil {
		t.Fatal(err)
	}
	if got.Commit != "1234e567" || got.Sizes[2].Value() != 300 {
		t.Errorf("got %+v", got)
	}
}
