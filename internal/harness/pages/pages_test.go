package pages

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestCommands(t *testing.T) {
	const page = "# Page\n\nText with `kubectl get nothing`.\n\n## One\n\n    make images PUSH=a   # comment\n    kubectl get pods | grep x\n\n" +
		"1. Step:\n\n       A=b helm install \\\n         --set 'a={b,c}' &\n\n## Two\n\n```sh\n$ kubectl patch x -p '{\"a\": 1}'\n```\n"
	path := filepath.Join(t.TempDir(), "page.md")
	if err := os.WriteFile(path, []byte(page), 0o600); err != nil {
		t.Fatal(err)
	}
	for section, want := range map[string][][]string{
		"One": {{"make", "images", "PUSH=a"}, {"kubectl", "get", "pods"}, {"helm", "install", "--set", "a={b,c}"}},
		"Two": {{"kubectl", "patch", "x", "-p", `{"a": 1}`}},
	} {
		commands, err := Commands(path, section, "kubectl", "helm", "make")
		if err != nil {
			t.Fatal(err)
		}
		var got [][]string
		for _, c := range commands {
			got = append(got, c.Args)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("section %s (-want +got):\n%s", section, diff)
		}
	}
}
