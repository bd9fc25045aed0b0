package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// program is something to build.
type program struct {
	name string
	// pkg is its main package. The version of module is set in the program. Programs without a module are Drover's.
	pkg, module string
	// weight is the build time in seconds, on two processors, if the previous programs in the list are in the build cache.
	weight float64
	// asset: a KUBEBUILDER_ASSETS directory usually contains the program.
	asset bool
	// version and flags are set by findStale, or by runOwn.
	version, flags string
	// incremental builds replace the file directly, so that the go command skips them if nothing has changed.
	incremental bool
	// stamp returns more variables with the version, as NAME=value.
	stamp func(version string) []string
}

// modulesDir has the go.mod with the versions of the control plane.
const modulesDir = "hack/controlplane/programs"

// programs of the control plane. Those that build quickly come first, to show errors early.
var programs = []program{
	{name: "etcd", pkg: "go.etcd.io/etcd/server/v3", module: "go.etcd.io/etcd/server/v3", weight: 35, asset: true},
	{name: "kwok", pkg: "sigs.k8s.io/kwok/cmd/kwok", module: "sigs.k8s.io/kwok", weight: 60, stamp: stampKWOK},
	{name: "kubectl", pkg: "k8s.io/kubernetes/cmd/kubectl", module: "k8s.io/kubernetes", weight: 45, asset: true},
	{name: "kube-apiserver", pkg: "k8s.io/kubernetes/cmd/kube-apiserver", module: "k8s.io/kubernetes", weight: 380, asset: true},
	{name: "kube-controller-manager", pkg: "k8s.io/kubernetes/cmd/kube-controller-manager", module: "k8s.io/kubernetes",
		weight: 150},
	{name: "kube-scheduler", pkg: "k8s.io/kubernetes/cmd/kube-scheduler", module: "k8s.io/kubernetes", weight: 15},
	{name: "kueue", pkg: "sigs.k8s.io/kueue/cmd/kueue", module: "sigs.k8s.io/kueue", weight: 120, stamp: stampKueue},
}

// jobPrograms are the controllers of other kinds of jobs. They share nearly all packages with Kueue.
var jobPrograms = []program{
	{name: "jobset", pkg: "sigs.k8s.io/jobset", module: "sigs.k8s.io/jobset", weight: 10},
	{name: "lws", pkg: "sigs.k8s.io/lws/cmd", module: "sigs.k8s.io/lws", weight: 10},
}

// nodePrograms are the other programs of a kind node.
var nodePrograms = []program{
	{name: "kubeadm", pkg: "k8s.io/kubernetes/cmd/kubeadm", module: "k8s.io/kubernetes", weight: 15},
	{name: "kubelet", pkg: "k8s.io/kubernetes/cmd/kubelet", module: "k8s.io/kubernetes", weight: 60},
	{name: "kube-proxy", pkg: "k8s.io/kubernetes/cmd/kube-proxy", module: "k8s.io/kubernetes", weight: 15},
}

// ownPrograms are Drover's. Most of their packages are in the build cache after the control plane is built.
var ownPrograms = []program{
	{name: "drover-scheduler", pkg: "./cmd/scheduler", incremental: true, weight: 60},
	{name: "drover-manager", pkg: "./cmd/manager", incremental: true, weight: 20},
	{name: "drover-autoscaler", pkg: "./cmd/autoscaler", incremental: true, weight: 20},
	{name: "drover-coordinator", pkg: "./cmd/coordinator", incremental: true, weight: 10},
	{name: "drover-certificates", pkg: "./cmd/certificates", incremental: true, weight: 5},
	{name: "drover-provider-command", pkg: "./cmd/provider-command", incremental: true, weight: 5},
	{name: "kubectl-drover", pkg: "./cmd/kubectl-drover", incremental: true, weight: 10},
	{name: "parentchild", pkg: "./examples/parentchild", incremental: true, weight: 5},
	{name: "playground", pkg: "./cmd/playground", incremental: true, weight: 20},
}

// selectPrograms returns the programs with these names, or all if there are no names.
func selectPrograms(all []program, names []string) ([]program, error) {
	if len(names) == 0 {
		return all, nil
	}
	var selected []program
	for _, name := range names {
		i := slices.IndexFunc(all, func(p program) bool { return p.name == name })
		if i < 0 {
			return nil, fmt.Errorf("argument %q: no program has this name", name)
		}
		selected = append(selected, all[i])
	}
	return selected, nil
}

// ownFlags returns the linker flags that set the version and the commit of Drover's programs.
func ownFlags(ctx context.Context) (string, error) {
	cmd := exec.CommandContext(ctx, "hack/ldflags.sh")
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("running hack/ldflags.sh: %w", err)
	}
	return strings.TrimSpace(string(out)), nil
}

// stampKubernetes returns the variables for all programs: Kubernetes' client library sends its version in the user agent.
func stampKubernetes(version string) []string {
	numbers := strings.SplitN(strings.TrimPrefix(version, "v"), ".", 3)
	for len(numbers) < 2 {
		numbers = append(numbers, "0")
	}
	var vars []string
	for _, pkg := range []string{"k8s.io/component-base/version", "k8s.io/client-go/pkg/version"} {
		vars = append(vars,
			pkg+".gitVersion="+version,
			pkg+".gitMajor="+numbers[0],
			pkg+".gitMinor="+numbers[1],
			pkg+".gitTreeState=clean",
			pkg+".gitCommit="+version,
		)
	}
	return vars
}

func stampKWOK(version string) []string {
	return []string{"sigs.k8s.io/kwok/pkg/consts.Version=" + strings.TrimPrefix(version, "v")}
}

func stampKueue(version string) []string {
	const pkg = "sigs.k8s.io/kueue/pkg/version"
	return []string{pkg + ".GitVersion=" + version, pkg + ".GitCommit=" + version}
}

// ldflags sets the variables with versions, and removes symbol tables. versions maps module paths to versions.
func (p program) ldflags(versions map[string]string) string {
	flags := []string{"-s", "-w"}
	vars := stampKubernetes(versions["k8s.io/kubernetes"])
	if p.stamp != nil {
		vars = append(vars, p.stamp(versions[p.module])...)
	}
	for _, v := range vars {
		flags = append(flags, "-X", v)
	}
	return strings.Join(flags, " ")
}

// moduleVersions returns the versions in the go.mod of the control plane.
func moduleVersions(ctx context.Context) (map[string]string, error) {
	args := []string{"-C", modulesDir, "list", "-m", "-f", "{{.Path}} {{.Version}}"}
	seen := map[string]bool{}
	for _, p := range slices.Concat(programs, jobPrograms) {
		if !seen[p.module] {
			args = append(args, p.module)
			seen[p.module] = true
		}
	}
	out, err := goCommand(ctx, args...)
	if err != nil {
		return nil, err
	}
	versions := map[string]string{}
	for line := range strings.Lines(out) {
		if path, version, ok := strings.Cut(strings.TrimSpace(line), " "); ok {
			versions[path] = version
		}
	}
	return versions, nil
}

// notIn returns the programs that are not in the directory assets.
func notIn(all []program, assets string, screen *screen) []program {
	var wanted []program
	var given []string
	for _, p := range all {
		if p.asset && isProgram(filepath.Join(assets, p.name)) {
			given = append(given, p.name)
			continue
		}
		wanted = append(wanted, p)
	}
	if len(given) > 0 {
		screen.line("control plane: %s from KUBEBUILDER_ASSETS=%s", strings.Join(given, ", "), assets)
	}
	return wanted
}

func isProgram(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular() && info.Mode()&0o111 != 0 && info.Size() > 0
}

// goCommand runs the go command and returns its output.
func goCommand(ctx context.Context, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, "go", args...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if ctx.Err() != nil {
		return "", ctx.Err()
	}
	if err != nil {
		return "", fmt.Errorf("go %s: %w\n%s", args[0], err, stderr.String())
	}
	return string(out), nil
}
