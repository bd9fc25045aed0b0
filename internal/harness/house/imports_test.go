package house

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os/exec"
	"path/filepath"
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
// package applies to it.
var allowedImports = map[string][]string{
	"api/fleet":                               {},
	"api/loadbalance":                         {},
	"api/autoscaling":                         {},
	"api/config":                              {"api/fleet", "internal/decoding"},
	"api/rpc":                                 {},
	"capacity":                                {"api/fleet", "api/config", "internal/eviction", "internal/choices", "internal/apart"},
	"capacity/fit":                            {"capacity"},
	"capacity/wire":                           {"capacity", "api"},
	"sharding":                                {},
	"sharding/wire":                           {"sharding", "api"},
	"queue":                                   {"sharding", "api", "internal/objects"},
	"internal/objects":                        {},
	"tracing":                                 {"api"},
	"demand":                                  {"capacity", "api", "tracing", "internal/volumes"},
	"transport":                               {"api"},
	"plugins/capacityrequest":                 {"demand", "capacity", "api", "tracing", "internal/exclusions"},
	"plugins/plannednodes":                    {"demand", "capacity", "api", "internal/retire", "internal/eviction"},
	"plugins/untriedfirst":                    {},
	"plugins/vnaffinity":                      {"demand", "capacity", "sharding", "api"},
	"kueue/admission":                         {"demand", "capacity", "sharding", "api", "controllers/sharded", "kueue/internal"},
	"kueue/dispatcher":                        {"demand", "api", "kueue/admission", "kueue/internal"},
	"kueue/internal":                          {"demand", "capacity", "sharding", "api", "controllers/sharded", "internal/choices"},
	"kueue/internal/room":                     {"capacity"},
	"kueue/internal/ledger":                   {"capacity", "kueue/internal/room"},
	"kueue/internal/lag":                      {},
	"kueue/kueuetest":                         {"internal/harness/kueuemanager"},
	"kueue/provisioning":                      {"demand", "capacity", "sharding", "api", "controllers/sharded", "kueue/internal"},
	"controllers/membership":                  {"sharding", "api"},
	"internal/harness/members":                {"controllers/membership", "sharding", "api", "internal/harness/controlplane"},
	"controllers/sharded":                     {"sharding", "api", "controllers/membership"},
	"controllers/watchgroup":                  {"sharding", "api"},
	"controllers/backstop":                    {"demand", "capacity", "sharding", "api", "controllers/sharded"},
	"controllers/rollup":                      {"demand", "capacity", "api", "controllers/sharded", "transport", "tracing", "internal/drain", "internal/nomination", "internal/removal", "internal/crds", "internal/stay", "internal/retire", "internal/eviction", "internal/nodestates", "internal/volumes"},
	"autoscaler":                              {"capacity", "sharding", "api", "transport", "tracing", "queue", "internal/objects", "internal/version", "internal/removal"},
	"autoscaler/internal/engine":              {"autoscaler/provider", "capacity", "api", "internal/removal", "internal/stay", "internal/choices", "internal/apart"},
	"autoscaler/internal/store":               {"autoscaler/internal/engine", "capacity", "api", "queue", "internal/objects"},
	"autoscaler/internal/replica":             {"autoscaler/internal/engine", "autoscaler/internal/store", "sharding"},
	"autoscaler/internal/runner":              {"autoscaler/internal/engine", "autoscaler/internal/store", "autoscaler/internal/replica", "autoscaler/provider", "capacity", "sharding", "api", "queue", "tracing", "internal/bound"},
	"autoscaler/provider/karpenter":           {"autoscaler/provider", "capacity", "api", "internal/nodepool", "internal/ec2", "internal/drain", "internal/fallback"},
	"autoscaler/replicas":                     {"autoscaler", "sharding", "api", "controllers/membership"},
	"autoscaler/provider/objects/objectstest": {"autoscaler/provider", "capacity", "api", "internal"},
	"autoscaler/simulate":                     {"autoscaler", "capacity", "api", "demand", "controllers/rollup", "plugins", "manifests", "internal/decoding", "internal/drain", "internal/nomination", "internal/removal", "internal/exclusions", "internal/retire", "internal/eviction", "internal/nodestates", "internal/volumes"},
	"manifests":                               {},
	"playground":                              {"api", "capacity", "sharding", "internal"},
	"cmd":                                     {"api", "capacity", "sharding", "demand", "transport", "plugins", "kueue", "controllers", "autoscaler", "playground", "internal"},
	"examples":                                {"api", "sharding", "controllers/sharded", "internal/version"},
	"examples/provider":                       {"api", "capacity", "transport", "autoscaler/provider"},
	"internal":                                {"api", "capacity", "sharding", "demand", "transport", "controllers", "kueue", "tracing"},
	"internal/harness/controlplane":           {"internal/certificates", "internal/harness/process"},
	"internal/kubectl":                        {"api", "capacity", "demand", "autoscaler/provider", "internal/ec2", "internal/nodepool", "internal/version", "internal/bound", "internal/drain", "internal/eviction", "internal/retire", "internal/stay", "internal/volumes"},
	"internal/harness/kueuemanager":           {"internal/harness/controlplane", "internal/harness/process"},
	"internal/harness/process":                {},
	"internal/harness/objectstore":            {"internal/harness/controlplane", "internal/harness/process", "internal/objects"},
	"internal/devices":                        {"api", "internal/decoding"},
	"internal/devices/allocation":             {"internal/devices", "capacity", "api"},
	"internal/devices/amounts":                {"internal/devices", "capacity", "api"},
	"internal/aliases":                        {},
	"internal/apart":                          {"capacity", "api/fleet"},
	"internal/volumes":                        {"capacity"},
	"internal/nodestates":                     {"capacity", "api", "internal/drain"},
	"internal/implied":                        {"capacity", "api/fleet"},
	"internal/poollabels":                     {"capacity", "api/fleet"},
	"internal/backoff":                        {},
	"internal/bound":                          {"capacity"},
	"internal/stay":                           {},
	"internal/money":                          {},
	"internal/topology":                       {},
	"internal/crds":                           {},
	"internal/version":                        {},
	"internal/harness/link":                   {},
	"internal/harness/autoscalers":            {"api", "autoscaler", "capacity", "sharding", "transport", "internal"},
	"internal/harness/builders":               {"api"},
	"internal/harness/house":                  {},
	"internal/exclusions":                     {"demand", "capacity", "api"},
	"internal/ec2":                            {"api/fleet", "capacity", "autoscaler/provider"},
	"internal/removal":                        {"capacity"},
	"internal/retire":                         {"capacity", "api", "internal/drain", "internal/apart"},
	"internal/eviction":                       {"api/fleet"},
	"internal/nodepool":                       {"autoscaler/provider", "capacity", "api", "internal/choices"},
	"internal/fallback":                       {"api/fleet"},
	"internal/nomination":                     {"capacity"},
	"internal/drain":                          {"capacity", "api", "internal/removal", "internal/eviction", "internal/apart", "internal/volumes"},
	"hack":                                    {},
	"test":                                    {"api", "capacity", "sharding", "demand", "transport", "plugins", "kueue", "controllers", "autoscaler", "examples", "internal", "tracing", "manifests"},
	"bench":                                   {"api", "capacity", "sharding", "demand", "transport", "plugins", "kueue", "controllers", "autoscaler", "examples", "internal", "queue", "playground"},
}

// forAll are packages of arithmetic that any package may import.
var forAll = []string{"internal/devices", "internal/aliases", "internal/implied", "internal/poollabels", "internal/backoff", "internal/money", "internal/topology"}

// forTests are folders that any test may import.
var forTests = []string{"autoscaler/internal/engine", "internal/harness/builders", "internal/certificates", "internal/harness/controlplane", "internal/harness/process", "internal/harness/kueuemanager", "internal/harness/machines", "internal/harness/objectstore", "api", "bench/comparison", "internal/harness/members"}

func TestImportsAreAllowed(t *testing.T) {
	packages := list(t, modulePath+"/...")
	if len(packages) < 5 {
		t.Fatalf("go list found only %d packages", len(packages))
	}
	for _, p := range packages {
		own := folder(p.ImportPath)
		rule, allowed := ruleFor(own)
		if rule == "" {
			t.Errorf("%s is in no folder of allowedImports: add it, with the folders that it may import", own)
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
				case within(to, rule), anyWithin(to, forAll), anyWithin(to, allowed), anyWithin(to, extra):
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
