package kubectl

import (
	"encoding/json"
	"math/rand"
	"testing"

	"k8s.io/apimachinery/pkg/api/apitesting/fuzzer"
	"k8s.io/apimachinery/pkg/api/equality"
	metafuzzer "k8s.io/apimachinery/pkg/apis/meta/fuzzer"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kjson "sigs.k8s.io/json"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
)

func TestJSONIsDecodedAsByClientGo(t *testing.T) {
	c, err := newListClient(&rest.Config{}, scheme(t))
	if err != nil {
		t.Fatal(err)
	}
	filler := fuzzer.FuzzerFor(metafuzzer.Funcs, rand.NewSource(1), c.codecs).NilChance(0.1).NumElements(1, 1)
	for _, empty := range append(droverKinds(), &kueue.WorkloadList{}, &kueue.LocalQueueList{}) {
		for range 10 {
			newList := func() client.ObjectList { return empty.DeepCopyObject().(client.ObjectList) }
			filled := newList()
			filler.Fill(filled)
			data, err := json.Marshal(filled)
			if err != nil {
				t.Fatal(err)
			}
			want := newList()
			if err := kjson.UnmarshalCaseSensitivePreserveInts(data, want); err != nil {
				t.Fatal(err)
			}
			got := newList()
			err = c.decode(data, got)
			copy(data, make([]byte, len(data))) // the next response overwrites it
			if err != nil || !equality.Semantic.DeepEqual(got, want) {
				t.Fatalf("got %+v and the error %v, want %+v", got, err, want)
			}
		}
	}
}
