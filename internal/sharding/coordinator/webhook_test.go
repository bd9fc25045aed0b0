package coordinator

import (
	"bytes"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/drover-sh/drover/internal/base/inputs"
	"github.com/drover-sh/drover/internal/harness/controlplane"
)

const parents = `
apiVersion: loadbalance.k8s.io/v1alpha1
kind: WatchGroup
metadata: {namespace: example, name: parents}
spec:
  resources:
  - {group: example.com, resource: parents}
`

// list is what kubectl prints for groups.
const secret = "{apiVersion: v1, kind: Secret}"

func list(groups ...string) string {
	out := "apiVersion: v1\nkind: List\nitems:"
	for _, group := range groups {
		out += "\n- " + strings.ReplaceAll(strings.TrimSpace(group), "\n", "\n  ")
	}
	return out
}

// Invalid input prints nothing, except that an invalid WatchGroup is left out.
func TestErrorNamesInvalidInputForTheWebhook(t *testing.T) {
	empty := filepath.Join(t.TempDir(), "ca.crt")
	if err := os.WriteFile(empty, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	refused := strings.NewReplacer("name: parents}", "name: refused}", "spec:", "spec:\n  virtualNodes: 100001").Replace(parents)
	for _, test := range []struct {
		what, in, caFile string
		prints           bool
		want             []string
	}{
		{"no input, as when kubectl has failed", "", "", false, []string{"kind"}},
		{"only other kinds", list(secret), "", false, []string{"standard input", "WatchGroup", "1 Secret"}},
		{"a list without its end", strings.Replace(list(parents), "kind: List\n", "", 1), "", false, []string{"its end may be missing"}},
		{"groups without a separator", parents + parents, "", false, []string{"second kind"}},
		{"a repeated key in an item", list(parents + "spec: {}\n"), "", false, []string{`items[0]: WatchGroup example/parents: duplicate field "spec"`}},
		{"items without a dash", list(parents + parents), "", false, []string{"second kind"}},
		{"broken text after the list", list(parents) + "\n---\na: b: c", "", false, []string{"standard input, line 11"}},
		{"misspelt items", strings.Replace(list(parents), "items:", "item:", 1), "", false, []string{`unknown field "item"`}},
		{"an item without a kind", list(strings.Replace(parents, "kind: WatchGroup\n", "", 1)), "", false, []string{"items[0]", "no kind"}},
		{"a misspelt kind", list(strings.Replace(parents, "WatchGroup", "Watchgroup", 1)), "", false, []string{`kind: "Watchgroup"`}},
		{"a misspelt group", list(strings.Replace(parents, "k8s.io", "k8s.oi", 1)), "", false, []string{`apiVersion: "loadbalance.k8s.oi/v1alpha1"`}},
		{"a field in the wrong case", list(parents + "  VirtualNodes: 7"), "", false, []string{`"spec.VirtualNodes" with the value 7`}},
		{"a field that does not exist", list(parents + "  vns: 7"), "", false, []string{"vns"}},
		{"a missing authority", list(parents), "/nowhere/ca.crt", false, []string{"--ca-file", "/nowhere/ca.crt"}},
		{"an empty authority", list(parents), empty, false, []string{"--ca-file", empty}},
		{"a refused group", list(parents, refused), "", true, []string{"example/refused", "100001"}},
	} {
		var out bytes.Buffer
		err := WriteWebhook(inputs.Reader{Stdin: strings.NewReader(test.in), Stderr: io.Discard}, &out, "fleet-system", test.caFile)
		for _, part := range test.want {
			if err == nil || !strings.Contains(err.Error(), part) {
				t.Errorf("%s: error %v does not mention %s", test.what, err, part)
			}
		}
		if strings.Contains(out.String(), "resources:") != test.prints {
			t.Errorf("%s: printed %q", test.what, out.String())
		}
	}
}

func TestAllFormsOfTheSameWatchGroupsGiveTheSameWebhook(t *testing.T) {
	write := func(in string) (string, string) {
		var out, warnings strings.Builder
		if err := WriteWebhook(inputs.Reader{Stdin: strings.NewReader(in), Stderr: &warnings}, &out, "fleet-system", ""); err != nil {
			t.Errorf("%q: %v", in, err)
		}
		return out.String(), warnings.String()
	}
	for _, test := range []struct {
		what, in, like string
		warns          bool
	}{
		{"a group without a list", parents, list(parents), false},
		{"among other kinds", secret + "\n---\n" + list(secret, parents), list(parents), true},
		{"a list without items", "apiVersion: loadbalance.k8s.io/v1alpha1\nkind: WatchGroupList", list(), false},
	} {
		want, _ := write(test.like)
		if got, warnings := write(test.in); got != want || (warnings != "") != test.warns {
			t.Errorf("%s: got the warnings %q and\n%s\nwant\n%s", test.what, warnings, got, want)
		}
	}
}

// This is the command in docs/sharding-reference.md. After the last WatchGroup is deleted, the configuration has no rules.
func TestKubectlAppliesTheWebhook(t *testing.T) {
	if testing.Short() {
		t.Skip("-short: needs an API server")
	}
	plane, err := controlplane.Start(t.Context(), controlplane.Options{
		Dir: t.TempDir(), CRDPaths: []string{filepath.Join("..", "..", "..", "manifests", "chart", "crd")},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := plane.Stop(); err != nil {
			t.Error(err)
		}
	})
	path, err := controlplane.Binary("kubectl")
	if err != nil {
		t.Fatal(err)
	}
	kubectl := func(in io.Reader, args ...string) *bytes.Buffer {
		t.Helper()
		var out, stderr bytes.Buffer
		cmd := exec.CommandContext(t.Context(), path, append([]string{"--kubeconfig", plane.Kubeconfig()}, args...)...)
		cmd.Stdin = in
		cmd.Stdout = &out
		cmd.Stderr = &stderr
		if err := cmd.Run(); err != nil {
			t.Fatalf("kubectl %s: %v\n%s", strings.Join(args, " "), err, stderr.String())
		}
		return &out
	}
	group := strings.Replace(parents, "namespace: example", "namespace: default", 1)
	const probe = `["virtualnodeslices"]` // the second webhook gets only the coordinator's dry runs
	for _, test := range []struct{ verb, group, want string }{
		{"apply", group, `["parents"] ` + probe},
		{"apply", group + "  - {group: example.com, resource: children}\n", `["children","parents"] ` + probe},
		{"delete", group, ""},
	} {
		kubectl(strings.NewReader(test.group), test.verb, "-f", "-")
		var config bytes.Buffer
		in := inputs.Reader{Stdin: kubectl(nil, "get", "watchgroups", "-A", "-o", "yaml"), Stderr: io.Discard}
		if err := WriteWebhook(in, &config, "fleet-system", ""); err != nil {
			t.Fatal(err)
		}
		kubectl(&config, "apply", "-f", "-")
		got := kubectl(nil, "get", "mutatingwebhookconfiguration", "drover-watchgroup", "-o",
			"jsonpath={.webhooks[*].rules[*].resources}")
		if got.String() != test.want {
			t.Errorf("after %s of %s the webhook is called for %s, want %s", test.verb, test.group, got, test.want)
		}
	}
}
