package version

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"
)

func TestInfoIsWhatTheGoCommandHasRecorded(t *testing.T) {
	const pseudo, commit = "v0.0.0-20260102030405-0123456789ab", "0123456789abcdef0123456789abcdef01234567"
	drover := func(version string) debug.Module { return debug.Module{Path: droverModule, Version: version} }
	git := func(modified string) []debug.BuildSetting {
		return []debug.BuildSetting{{Key: "vcs.revision", Value: commit}, {Key: "vcs.modified", Value: modified}}
	}
	kubernetes := func(version string, replace *debug.Module) []*debug.Module {
		return []*debug.Module{{Path: "k8s.io/apimachinery", Version: version, Replace: replace}}
	}
	for name, c := range map[string]struct {
		build debug.BuildInfo
		want  Info
	}{
		"nothing":                 {debug.BuildInfo{}, Info{devel, unknown, unknown}},
		"-buildvcs=false":         {debug.BuildInfo{Main: drover("(devel)"), Deps: kubernetes("v0.36.8", nil)}, Info{devel, unknown, "v1.36.8"}},
		"a work tree":             {debug.BuildInfo{Main: drover(pseudo), Settings: git("false")}, Info{pseudo, commit, unknown}},
		"a changed work tree":     {debug.BuildInfo{Main: drover("v0.1.0+dirty"), Settings: git("true")}, Info{"v0.1.0+dirty", commit + "-dirty", unknown}},
		"go install of a release": {debug.BuildInfo{Main: drover("v0.1.0")}, Info{"v0.1.0", unknown, unknown}},
		"go install of a commit":  {debug.BuildInfo{Main: drover(pseudo)}, Info{pseudo, "0123456789ab", unknown}},
		"a user's program": {debug.BuildInfo{
			Main: debug.Module{Path: "example.com/autoscaler", Version: "v7.0.0"}, Deps: []*debug.Module{new(drover("v0.1.0"))}, Settings: git("false"),
		}, Info{"v0.1.0", unknown, unknown}},
		"Kubernetes is replaced":    {debug.BuildInfo{Deps: kubernetes("v0.0.0", &debug.Module{Version: "v0.37.3"})}, Info{devel, unknown, "v1.37.3"}},
		"Kubernetes in a directory": {debug.BuildInfo{Deps: kubernetes("v0.36.8", &debug.Module{Version: "(devel)"})}, Info{devel, unknown, unknown}},
		"Kubernetes at a commit":    {debug.BuildInfo{Deps: kubernetes(pseudo, nil)}, Info{devel, unknown, unknown}},
	} {
		if got := infoOf(&c.build); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}

func TestTheMetricHasWhatTheLinkerHasSet(t *testing.T) {
	linkedVersion = "v2"
	linkedCommit = "abc"
	defer func() {
		linkedVersion = ""
		linkedCommit = ""
	}()
	want := `# HELP drover_build_info Always 1. The labels are what --version prints.
# TYPE drover_build_info gauge
drover_build_info{commit="abc",kubernetes_version="` + Get().Kubernetes + `",version="v2"} 1
`
	if err := testutil.CollectAndCompare(Metric(), strings.NewReader(want)); err != nil {
		t.Error(err)
	}
}

func TestLinkerFlagsDescribeTheWorkTree(t *testing.T) {
	script, err := filepath.Abs("../../../hack/ldflags.sh")
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	run := func(program string, args ...string) string {
		t.Helper()
		out, err := exec.CommandContext(t.Context(), program, args...).CombinedOutput()
		if err != nil {
			t.Fatalf("%s %v: %v\n%s", program, args, err, out)
		}
		return strings.TrimSpace(string(out))
	}
	expect := func(state, argument, version, commit string) {
		t.Helper()
		const flag = "-X " + droverModule + "/internal/base/version."
		if got, want := run(script, argument), flag+"linkedVersion="+version+" "+flag+"linkedCommit="+commit; got != want {
			t.Errorf("%s: %s, want %s", state, got, want)
		}
	}
	run("git", "init")
	expect("no commit", "", devel, unknown)
	run("git", "-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "--allow-empty", "--message=first")
	commit := run("git", "rev-parse", "HEAD")
	expect("no tag", "", devel, commit)
	run("git", "tag", "v0.1.0")
	expect("a tag", "", "v0.1.0", commit)
	expect("a tag and an argument", "v2", "v2", commit)
	run("touch", "new.go")
	expect("a tag and a change", "", devel, commit+"-dirty")
	run("mkdir", "archive")
	t.Chdir("archive")
	expect("an archive in another repository", "v2", "v2", unknown)
}
