package architecture

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// public are the packages that other modules can import, apart from examples, tests and tools. A user doc shows each of them.
var public = []string{
	"api/config/v1alpha1", "api/fleet/v1alpha1", "api/loadbalance/v1alpha1",
	"api/rpc/fleet/v1alpha1", "api/rpc/provider/v1alpha1", "api/rpc/queue/v1alpha1",
	"autoscaler/provider", "autoscaler/provider/grpc", "autoscaler/provider/providertest", "capacity", "transport",
	"cmd/scheduler/app", "plugins/capacityrequest", "plugins/plannednodes", "plugins/sharednodes", "plugins/untriedfirst", "plugins/vnaffinity",
	"controllers/sharded", "kueue/admission", "manifests", "playground", "queue",
}

// notTheProduct are the folders with examples, tests and tools.
var notTheProduct = []string{"bench", "examples", "hack", "test"}

func TestOnlyThePackagesThatUsersNeedArePublic(t *testing.T) {
	for _, p := range list(t, modulePath+"/...") {
		own := folder(p.ImportPath)
		if p.Name == "main" || within(own, "internal") || anyWithin(own, notTheProduct) {
			continue
		}
		if !slices.Contains(public, own) {
			t.Errorf("%s is not in the list of public packages: new code goes under internal/", own)
		}
	}
}

func TestThereIsOneInternalTree(t *testing.T) {
	for _, p := range list(t, modulePath+"/...") {
		own := folder(p.ImportPath)
		if strings.Contains(own+"/", "/internal/") && !anyWithin(own, notTheProduct) {
			t.Errorf("%s is in a second internal tree: move it to its part of internal/", own)
		}
	}
}

func TestNoNameIsKeptForOldPrograms(t *testing.T) {
	for _, p := range list(t, modulePath+"/...") {
		for _, file := range p.GoFiles {
			source, err := os.ReadFile(filepath.Join(p.Dir, file))
			if err != nil {
				t.Fatal(err)
			}
			isGenerated := strings.HasSuffix(file, ".pb.go") // the generator deprecates methods of its own
			if !isGenerated && strings.Contains(string(source), "// Deprecated:") {
				t.Errorf("%s/%s has a deprecated name: keep the name, or delete it with an entry in CHANGELOG.md", folder(p.ImportPath), file)
			}
		}
	}
}
