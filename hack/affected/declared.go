package main

// programs are the main packages that `make binaries` builds.
var programs = []string{"cmd/scheduler", "cmd/manager", "cmd/autoscaler", "cmd/coordinator", "cmd/certificates", "cmd/kubectl-drover",
	"cmd/provider-command", "cmd/playground", "examples/parentchild"}

// declared has the inputs that the source of a package does not show: the programs that it starts, and the files from which its tools are
// built. TestStartedProgramsAreDeclared finds missing programs.
var declared = map[string]inputs{
	"bench":            {packages: programs},
	"playground":       {packages: programs, paths: []string{"examples/parentchild"}},
	"test/aws":         {packages: programs, paths: []string{"hack/kubeconfig.sh"}},
	"test/docs":        {packages: programs},
	"test/integration": {packages: programs, paths: []string{"hack/kind", "hack/tools/images", "hack/released"}},
	"test/nodes": {packages: append([]string{"autoscaler/provider/conformance", "test/nodes/workload"}, programs...),
		paths: []string{"hack/kind", "hack/tools/images", "hack/helm", "examples/machines"}},
	"test/adoption":               {packages: []string{"cmd/coordinator"}},
	"test/chaos":                  {packages: []string{"cmd/coordinator", "examples/parentchild"}},
	"internal/harness/multikueue": {packages: programs},
	"bench/internal/schedulers":   {packages: []string{"cmd/scheduler"}},

	// Tests also apply manifests that only a command in the docs names.
	"internal/harness/controlplane":       {paths: []string{"hack/controlplane", "manifests"}},
	"internal/harness/chart":              {paths: []string{"hack/helm"}},
	"internal/harness/machines":           {paths: []string{"hack/machines"}},
	"internal/harness/objectstore/server": {paths: []string{"hack/objectstore"}},
	"internal/providers/kwok":             {paths: []string{"hack/controlplane"}},
	"hack/tools/images":                   {paths: []string{"hack/next"}},
	"test/monitoring":                     {paths: []string{"hack/prometheus"}},
}

// alwaysAffected are the packages whose tests read the whole repository.
var alwaysAffected = []string{"hack/affected", "internal/harness/architecture", "test/docs"}

// outsideBuilds are files and directories that have no effect on how tests are built and run. Like Markdown files, they affect only the
// packages that name them. `make verify` checks some of them, and is never left out.
var outsideBuilds = []string{"docs", "LICENSE", "buf.yaml", "buf.gen.yaml", "hack/verify.sh", "hack/rules.sh", "hack/krew.sh",
	"hack/kubernetes.sh", "hack/programs.sh", "hack/volcano.sh",
	"hack/servers.sh", "hack/kuberay.sh", "hack/karpenter.sh", "hack/release.sh", "hack/kwok.sh", ".github"}
