package decoding

import (
	"strings"
	"testing"

	"github.com/go-logr/logr/funcr"
)

func TestAComponentWarnsOfAllThatFollowsTheFirstDocument(t *testing.T) {
	for text, want := range map[string]string{
		class:                                "",
		"---\n" + class + "---\n# the end\n": "",
		"a: |\n  ---\n  b\n":                 "",
		class + "---\n" + pool:               "a second document starts in line 6",
		class + "...\n" + pool:               "a second document starts in line 6",
		classJSON + "\n" + poolJSON:          "a second document starts in line 2",
		class + "---\na: b: c":               "line 6",
		classJSON + "\n}":                    "line 2",
	} {
		got := ""
		WarnOfLaterDocuments(funcr.New(func(_, line string) { got += line }, funcr.Options{}), "f", []byte(text))
		if (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
