package podsetslice

import (
	"slices"
	"testing"
)

func TestSlicesOf(t *testing.T) {
	for name, c := range map[string]struct {
		annotations map[string]string
		want        []Slice
	}{
		"none":      {},
		"one layer": {map[string]string{annotationSliceKey: "rack", annotationSliceSize: "4"}, []Slice{{"rack", 4}}},
		"two layers": {map[string]string{annotationConstraints: `[{"topology":"zone","size":8},{"topology":"rack","size":2}]`},
			[]Slice{{"zone", 8}, {"rack", 2}}},
		"no size":                {annotations: map[string]string{annotationSliceKey: "rack"}},
		"a negative size":        {annotations: map[string]string{annotationSliceKey: "rack", annotationSliceSize: "-1"}},
		"a layer without a size": {annotations: map[string]string{annotationConstraints: `[{"topology":"zone"}]`}},
		"no JSON":                {annotations: map[string]string{annotationConstraints: `rack`}},
	} {
		if got := SlicesOf(c.annotations); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, expected %v", name, got, c.want)
		}
	}
}

func TestRankInASetOfTwelve(t *testing.T) {
	inJobSet := func(job, pod string) map[string]string {
		return map[string]string{labelJobCount: "3", labelJobIndex: job, "batch.kubernetes.io/job-completion-index": pod}
	}
	for name, c := range map[string]struct {
		labels map[string]string
		rank   int32
		known  bool
	}{
		"an indexed Job":           {map[string]string{"batch.kubernetes.io/job-completion-index": "7"}, 7, true},
		"a job of Kubeflow":        {map[string]string{"training.kubeflow.org/replica-index": "11"}, 11, true},
		"the last Job of a JobSet": {inJobSet("2", "1"), 9, true},
		"a later completion":       {labels: inJobSet("0", "4")},
		"a Job beyond the set":     {labels: inJobSet("3", "0")},
		"no index":                 {},
	} {
		if rank, known := Rank(c.labels, 12); rank != c.rank || known != c.known {
			t.Errorf("%s: rank %d (known: %t), expected %d (%t)", name, rank, known, c.rank, c.known)
		}
	}
}
