package architecture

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
	"api/config":                              {"api/fleet", "internal/base/decoding"},
	"api/rpc":                                 {},
	"capacity":                                {"api/fleet", "api/config", "internal/model/eviction", "internal/model/nodelabels", "internal/model/apart"},
	"capacity/fit":                            {"capacity"},
	"capacity/wire":                           {"capacity", "api"},
	"sharding":                                {},
	"sharding/wire":                           {"sharding", "api"},
	"queue":                                   {"sharding", "api", "internal/base/blobstore"},
	"internal/base/blobstore":                 {},
	"tracing":                                 {"api"},
	"demand":                                  {"capacity", "api", "tracing", "internal/model/volumes"},
	"transport":                               {"api"},
	"plugins/capacityrequest":                 {"demand", "capacity", "api", "tracing", "internal/scheduling/exclusions"},
	"plugins/plannednodes":                    {"demand", "capacity", "api", "internal/removal/retire", "internal/model/eviction"},
	"plugins/untriedfirst":                    {},
	"plugins/vnaffinity":                      {"demand", "capacity", "sharding", "api"},
	"kueue/admission":                         {"demand", "capacity", "sharding", "api", "controllers/sharded", "kueue/internal"},
	"kueue/dispatcher":                        {"demand", "api", "kueue/admission", "kueue/internal"},
	"kueue/internal":                          {"demand", "capacity", "sharding", "api", "controllers/sharded", "internal/model/nodelabels"},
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
	"controllers/rollup":                      {"demand", "capacity", "api", "controllers/sharded", "transport", "tracing", "internal/removal/drain", "internal/scheduling/nomination", "internal/removal", "internal/base/crds", "internal/removal/stay", "internal/removal/retire", "internal/model/eviction", "internal/removal/nodestates", "internal/model/volumes"},
	"autoscaler":                              {"capacity", "sharding", "api", "transport", "tracing", "queue", "internal/base/blobstore", "internal/base/version", "internal/removal"},
	"autoscaler/internal/engine":              {"autoscaler/provider", "capacity", "api", "internal/removal", "internal/removal/stay", "internal/model/nodelabels", "internal/model/apart"},
	"autoscaler/internal/store":               {"autoscaler/internal/engine", "capacity", "api", "queue", "internal/base/blobstore"},
	"autoscaler/internal/replica":             {"autoscaler/internal/engine", "autoscaler/internal/store", "sharding"},
	"autoscaler/internal/runner":              {"autoscaler/internal/engine", "autoscaler/internal/store", "autoscaler/internal/replica", "autoscaler/provider", "capacity", "sharding", "api", "queue", "tracing", "internal/model/bound"},
	"autoscaler/provider/karpenter":           {"autoscaler/provider", "capacity", "api", "internal/cloud/nodepool", "internal/cloud/ec2", "internal/removal/drain", "internal/cloud/fallback"},
	"autoscaler/replicas":                     {"autoscaler", "sharding", "api", "controllers/membership"},
	"autoscaler/provider/objects/objectstest": {"autoscaler/provider", "capacity", "api", "internal"},
	"autoscaler/simulate":                     {"autoscaler", "capacity", "api", "demand", "controllers/rollup", "plugins", "manifests", "internal/base/decoding", "internal/removal/drain", "internal/scheduling/nomination", "internal/removal", "internal/scheduling/exclusions", "internal/removal/retire", "internal/model/eviction", "internal/removal/nodestates", "internal/model/volumes"},
	"manifests":                               {},
	"playground":                              {"api", "capacity", "sharding", "internal"},
	"cmd":                                     {"api", "capacity", "sharding", "demand", "transport", "plugins", "kueue", "controllers", "autoscaler", "playground", "internal"},
	"examples":                                {"api", "sharding", "controllers/sharded", "internal/base/version"},
	"examples/provider":                       {"api", "capacity", "transport", "autoscaler/provider"},
	"internal":                                {"api", "capacity", "sharding", "demand", "transport", "controllers", "kueue", "tracing"},
	"internal/harness/controlplane":           {"internal/app/certificates", "internal/harness/process"},
	"internal/app/kubectl":                    {"api", "capacity", "demand", "autoscaler/provider", "internal/cloud/ec2", "internal/cloud/nodepool", "internal/base/version", "internal/model/bound", "internal/removal/drain", "internal/model/eviction", "internal/removal/retire", "internal/removal/stay", "internal/model/volumes"},
	"internal/harness/kueuemanager":           {"internal/harness/controlplane", "internal/harness/process"},
	"internal/harness/process":                {},
	"internal/harness/objectstore":            {"internal/harness/controlplane", "internal/harness/process", "internal/base/blobstore"},
	"internal/model/devices":                  {"api", "internal/base/decoding"},
	"internal/model/devices/allocation":       {"internal/model/devices", "capacity", "api"},
	"internal/model/devices/amounts":          {"internal/model/devices", "capacity", "api"},
	"internal/model/aliases":                  {},
	"internal/model/apart":                    {"capacity", "api/fleet"},
	"internal/model/volumes":                  {"capacity"},
	"internal/removal/nodestates":             {"capacity", "api", "internal/removal/drain"},
	"internal/model/nodelabels":               {"capacity", "api/fleet"},
	"internal/model/poollabels":               {"capacity", "api/fleet"},
	"internal/base/backoff":                   {},
	"internal/model/bound":                    {"capacity"},
	"internal/removal/stay":                   {},
	"internal/base/money":                     {},
	"internal/model/topology":                 {},
	"internal/base/crds":                      {},
	"internal/base/version":                   {},
	"internal/harness/link":                   {},
	"internal/harness/autoscalers":            {"api", "autoscaler", "capacity", "sharding", "transport", "internal"},
	"internal/harness/builders":               {"api"},
	"internal/harness/architecture":           {},
	"internal/scheduling/exclusions":          {"demand", "capacity", "api"},
	"internal/cloud/ec2":                      {"api/fleet", "capacity", "autoscaler/provider"},
	"internal/removal":                        {"capacity"},
	"internal/removal/retire":                 {"capacity", "api", "internal/removal/drain", "internal/model/apart"},
	"internal/model/eviction":                 {"api/fleet"},
	"internal/cloud/nodepool":                 {"autoscaler/provider", "capacity", "api", "internal/model/nodelabels"},
	"internal/cloud/fallback":                 {"api/fleet"},
	"internal/scheduling/nomination":          {"capacity"},
	"internal/removal/drain":                  {"capacity", "api", "internal/removal", "internal/model/eviction", "internal/model/apart", "internal/model/volumes"},
	"hack":                                    {},
	"test":                                    {"api", "capacity", "sharding", "demand", "transport", "plugins", "kueue", "controllers", "autoscaler", "examples", "internal", "tracing", "manifests"},
	"bench":                                   {"api", "capacity", "sharding", "demand", "transport", "plugins", "kueue", "controllers", "autoscaler", "examples", "internal", "queue", "playground"},
}

// forAll are packages of arithmetic that any package may import.
var forAll = []string{"internal/model/devices", "internal/model/aliases", "internal/model/nodelabels", "internal/model/poollabels", "internal/base/backoff", "internal/base/money", "internal/model/topology"}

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
