package architecture

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const modulePath = "github.com/drover-sh/drover"

// goPackage is the part of `go list -json` that the rules read.
type goPackage struct {
	ImportPath   string
	Dir          string
	GoFiles      []string
	Imports      []string
	TestImports  []string
	XTestImports []string
	Deps         []string
}

// folder returns the path of a package in the module, and "" for the root.
func folder(importPath string) string {
	return strings.TrimPrefix(strings.TrimPrefix(importPath, modulePath), "/")
}

// allowedImports maps a folder to the other folders that its packages may import. Folders include their subfolders. The longest key that contains a
// package applies to it. The rules for internal/ come from groups.
var allowedImports = map[string][]string{
	"api/fleet":                               {},
	"api/loadbalance":                         {},
	"api/autoscaling":                         {},
	"api/config":                              {"api/fleet", "internal/base/decoding"},
	"api/rpc":                                 {},
	"capacity":                                {"api/fleet", "api/config", "internal/model"},
	"capacity/fit":                            {"capacity", "internal/model"},
	"capacity/wire":                           {"capacity", "api", "internal/model"},
	"sharding":                                {},
	"sharding/wire":                           {"sharding", "api"},
	"queue":                                   {"sharding", "api", "internal/base"},
	"tracing":                                 {"api"},
	"demand":                                  {"capacity", "api", "tracing", "internal/model"},
	"transport":                               {"api"},
	"plugins/capacityrequest":                 {"demand", "capacity", "api", "tracing", "internal/model", "internal/scheduling"},
	"plugins/plannednodes":                    {"demand", "capacity", "api", "internal/model", "internal/removal"},
	"plugins/untriedfirst":                    {},
	"plugins/vnaffinity":                      {"demand", "capacity", "sharding", "api", "internal/model"},
	"kueue/admission":                         {"demand", "capacity", "sharding", "api", "controllers/sharded", "kueue/internal", "internal/base", "internal/model"},
	"kueue/dispatcher":                        {"demand", "api", "kueue/admission", "kueue/internal"},
	"kueue/internal":                          {"demand", "capacity", "sharding", "api", "controllers/sharded", "internal/base", "internal/model"},
	"kueue/internal/room":                     {"capacity", "internal/model"},
	"kueue/internal/ledger":                   {"capacity", "kueue/internal/room", "internal/model"},
	"kueue/internal/lag":                      {},
	"kueue/kueuetest":                         {"internal/harness/kueuemanager"},
	"kueue/provisioning":                      {"demand", "capacity", "sharding", "api", "controllers/sharded", "kueue/internal", "internal/model"},
	"controllers/membership":                  {"sharding", "api"},
	"controllers/sharded":                     {"sharding", "api", "controllers/membership"},
	"controllers/watchgroup":                  {"sharding", "api"},
	"controllers/backstop":                    {"demand", "capacity", "sharding", "api", "controllers/sharded", "internal/model"},
	"controllers/rollup":                      {"demand", "capacity", "api", "controllers/sharded", "transport", "tracing", "internal/base", "internal/model", "internal/removal", "internal/scheduling"},
	"autoscaler":                              {"capacity", "sharding", "api", "transport", "tracing", "queue", "internal/base", "internal/model", "internal/removal"},
	"autoscaler/internal/engine":              {"autoscaler/provider", "capacity", "api", "internal/model", "internal/removal"},
	"autoscaler/internal/store":               {"autoscaler/internal/engine", "capacity", "api", "queue", "internal/base", "internal/model"},
	"autoscaler/internal/replica":             {"autoscaler/internal/engine", "autoscaler/internal/store", "sharding"},
	"autoscaler/internal/runner":              {"autoscaler/internal/engine", "autoscaler/internal/store", "autoscaler/internal/replica", "autoscaler/provider", "capacity", "sharding", "api", "queue", "tracing", "internal/model"},
	"autoscaler/provider/karpenter":           {"autoscaler/provider", "capacity", "api", "internal/model", "internal/removal", "internal/cloud"},
	"autoscaler/replicas":                     {"autoscaler", "sharding", "api", "controllers/membership"},
	"autoscaler/provider/objects/objectstest": {"autoscaler/provider", "capacity", "api", "internal"},
	"autoscaler/simulate":                     {"autoscaler", "capacity", "api", "demand", "controllers/rollup", "plugins", "manifests", "internal/base", "internal/model", "internal/removal", "internal/scheduling"},
	"manifests":                               {},
	"playground":                              {"api", "capacity", "sharding", "internal"},
	"cmd":                                     {"api", "capacity", "sharding", "demand", "transport", "plugins", "kueue", "controllers", "autoscaler", "playground", "internal"},
	"examples":                                {"api", "sharding", "controllers/sharded", "internal/base"},
	"examples/provider":                       {"api", "capacity", "transport", "autoscaler/provider", "internal/model"},
	"hack":                                    {},
	"test":                                    {"api", "capacity", "sharding", "demand", "transport", "plugins", "kueue", "controllers", "autoscaler", "examples", "tracing", "manifests", "internal"},
	"bench":                                   {"api", "capacity", "sharding", "demand", "transport", "plugins", "kueue", "controllers", "autoscaler", "examples", "queue", "playground", "internal"},

	// Any test may import these, so they may import less than the rest of their group.
	"internal/harness/members":      {"controllers/membership", "sharding", "api", "internal/harness/controlplane"},
	"internal/harness/controlplane": {"internal/app/certificates", "internal/harness/process"},
	"internal/harness/kueuemanager": {"internal/harness/controlplane", "internal/harness/process"},
	"internal/harness/process":      {},
	"internal/harness/objectstore":  {"internal/harness/controlplane", "internal/harness/process", "internal/base/blobstore"},
	"internal/harness/builders":     {"api"},
}

// forTests are folders that any test may import.
var forTests = []string{"autoscaler/internal/engine", "internal/harness/builders", "internal/app/certificates", "internal/harness/controlplane", "internal/harness/process", "internal/harness/kueuemanager", "internal/harness/machines", "internal/harness/objectstore", "api", "bench/comparison", "internal/harness/members"}

func TestImportsAreAllowed(t *testing.T) {
	packages := list(t, modulePath+"/...")
	if len(packages) < 5 {
		t.Fatalf("go list found only %d packages", len(packages))
	}
	for _, p := range packages {
		own := folder(p.ImportPath)
		rule, allowed := ruleFor(own)
		if rule == "" {
			t.Errorf("%s has no rule: move it into a group of internal/, or add it to allowedImports with the folders that it may import", own)
			continue
		}
		check := func(imports []string, extra []string) {
			for _, i := range imports {
				if !strings.HasPrefix(i, modulePath) {
					continue
				}
				to := folder(i)
				switch {
				case within(to, "cmd"):
					t.Errorf("%s imports %s: nothing imports cmd", own, to)
				case within(to, rule), anyWithin(to, allowed), anyWithin(to, extra):
				default:
					t.Errorf("%s imports %s: packages of %s may import %v only", own, to, rule, allowed)
				}
			}
		}
		check(p.Imports, nil)
		check(p.TestImports, forTests)
		check(p.XTestImports, forTests)
	}
}

func ruleFor(own string) (rule string, allowed []string) {
	if at := groupOf(own); at >= 0 {
		rule, allowed = groups[at].folder, slices.Clone(groups[at].outside)
		for _, lower := range groups[:at] {
			allowed = append(allowed, lower.folder)
		}
	}
	for r, a := range allowedImports {
		if within(own, r) && len(r) > len(rule) {
			rule, allowed = r, a
		}
	}
	return rule, allowed
}

func within(path, dir string) bool { return path == dir || strings.HasPrefix(path, dir+"/") }

func anyWithin(path string, dirs []string) bool {
	for _, d := range dirs {
		if within(path, d) {
			return true
		}
	}
	return false
}

func list(t *testing.T, args ...string) []goPackage {
	t.Helper()
	out := run(t, repositoryRoot(t), nil, "go", append([]string{"list", "-json=ImportPath,Dir,GoFiles,Imports,TestImports,XTestImports,Deps"}, args...)...)
	var packages []goPackage
	for dec := json.NewDecoder(bytes.NewReader(out)); ; {
		var p goPackage
		if err := dec.Decode(&p); errors.Is(err, io.EOF) {
			return packages
		} else if err != nil {
			t.Fatalf("reading go list: %v", err)
		}
		packages = append(packages, p)
	}
}

func repositoryRoot(t *testing.T) string {
	t.Helper()
	return filepath.Dir(strings.TrimSpace(string(run(t, ".", nil, "go", "env", "GOMOD"))))
}

func run(t *testing.T, dir string, env []string, name string, args ...string) []byte {
	t.Helper()
	cmd := exec.Command(name, args...)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), env...)
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, stderr.String())
	}
	return stdout.Bytes()
}
