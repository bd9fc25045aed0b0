// Package version tells which build of Drover a program is, for the flag --version and the metric drover_build_info.
//
// hack/ldflags.sh sets the version and the commit when a program is linked. Without it, they come from what the go command
// has recorded.
package version

import (
	"cmp"
	"fmt"
	"runtime/debug"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/cobra"
	"golang.org/x/mod/module"
)

const (
	droverModule = "github.com/drover-sh/drover"
	// devel is the version of a build that is no release.
	devel   = "devel"
	unknown = "unknown"
)

// The linker sets these.
var linkedVersion, linkedCommit string

// Info describes a build.
type Info struct {
	Version string
	// Commit ends with -dirty if the work tree had changes.
	Commit string
	// Kubernetes is the version of the Kubernetes libraries in the program.
	Kubernetes string
}

// Get returns the build of this program.
func Get() Info {
	build, _ := debug.ReadBuildInfo()
	info := infoOf(cmp.Or(build, &debug.BuildInfo{}))
	info.Version = cmp.Or(linkedVersion, info.Version)
	info.Commit = cmp.Or(linkedCommit, info.Commit)
	return info
}

// String returns what --version prints after the name of the program and the word "version".
func (i Info) String() string {
	return fmt.Sprintf("%s, commit %s, Kubernetes %s", i.Version, i.Commit, i.Kubernetes)
}

// AddFlag adds --version to the root command of a program.
func AddFlag(root *cobra.Command) {
	root.Version = Get().String()
	root.Flags().Bool("version", false, "print the version, the commit and the version of Kubernetes") // cobra's own flag would take -v
}

// Metric returns the collector of drover_build_info.
func Metric() prometheus.Collector {
	metric := prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "drover_build_info", Help: "Always 1. The labels are what --version prints.",
	}, []string{"version", "commit", "kubernetes_version"})
	info := Get()
	metric.WithLabelValues(info.Version, info.Commit, info.Kubernetes).Set(1)
	return metric
}

// infoOf reads what the go command has recorded.
func infoOf(build *debug.BuildInfo) Info {
	info := Info{Version: cmp.Or(versionOf(build, droverModule), devel), Commit: unknown, Kubernetes: unknown}
	if revision, err := module.PseudoVersionRev(info.Version); err == nil {
		info.Commit = revision
	}
	// In a user's program that imports Drover, the recorded commit is that of the user's repository.
	if commit := commitOf(build); commit != "" && build.Main.Path == droverModule {
		info.Commit = commit
	}
	// Every program has k8s.io/apimachinery. Its version v0.36.8 belongs to Kubernetes v1.36.8.
	if numbers, found := strings.CutPrefix(versionOf(build, "k8s.io/apimachinery"), "v0."); found && !strings.HasPrefix(numbers, "0.") {
		info.Kubernetes = "v1." + numbers
	}
	return info
}

// versionOf returns the version of a module in the program. It is empty if the module was built from a directory.
func versionOf(build *debug.BuildInfo, path string) string {
	for _, m := range append([]*debug.Module{&build.Main}, build.Deps...) {
		if version := cmp.Or(m.Replace, m).Version; m.Path == path && version != "(devel)" {
			return version
		}
	}
	return ""
}

// commitOf returns the commit of the main module's work tree. It is empty after a build with -buildvcs=false.
func commitOf(build *debug.BuildInfo) string {
	settings := map[string]string{}
	for _, s := range build.Settings {
		settings[s.Key] = s.Value
	}
	if settings["vcs.revision"] != "" && settings["vcs.modified"] == "true" {
		return settings["vcs.revision"] + "-dirty"
	}
	return settings["vcs.revision"]
}
