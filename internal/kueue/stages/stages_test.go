package stages

import (
	"fmt"
	"testing"

	"sigs.k8s.io/yaml"
)

func TestStagesOfAJobSet(t *testing.T) {
	const afterA, besideA = "{name: a, status: Complete}", "{name: a, status: Ready}"
	const afterB, besideB = "{name: b, status: Complete}", "{name: b, status: Ready}"
	for _, test := range []struct{ b, c, want string }{
		{"", "", "[[a b c]]"},
		{besideA, besideB, "[[a b c]]"},
		{afterA, afterB, "[[a] [b] [c]]"},
		{afterA, afterA, "[[a] [b c]]"},
		{afterA, besideB, "[[a] [b c]]"},
		{"", afterA + "," + afterB, "[[a b] [c]]"},
		{besideA, besideA + "," + afterB, "[[a b] [a c]]"},
		{besideA, afterA + "," + besideB, "[[a b] [b c]]"},
	} {
		var jobs []replicatedJob
		if err := yaml.Unmarshal(fmt.Appendf(nil, "[{name: a}, {name: b, dependsOn: [%s]}, {name: c, dependsOn: [%s]}]", test.b, test.c), &jobs); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(stagesOf(jobs).Sets); got != test.want {
			t.Errorf("%+v: got %s", test, got)
		}
	}
}
