package adoption

import (
	"slices"
	"time"
)

// An upstream is another project's controller manager.
type upstream struct {
	name           string // of its WatchGroup and its folder in testdata, and the prefix of its objects' names in the cluster
	module         string
	main           string // the folder of its main package
	setup          setup
	serviceAccount string
	controller     string // the name of its main controller
	// fixes are needed to build the program with Drover's version of controller-runtime, or to run several replicas on
	// one machine. They are made in the unsharded program, too.
	fixes []edit
	steps []step
	// podWatchDelay is the time by which its replicas get each event of a Pod late.
	podWatchDelay time.Duration
	// pods is optional. It has the number of Pods that all steps create, by generateName. $N is the number of the copy, as in testdata.
	pods map[string]int
}

// A setup replaces an upstream's Deployment with processes on this machine.
type setup interface {
	// kustomization returns the default installation without the Deployment.
	kustomization(c *cluster) string
	// arguments returns the flags of a replica that serves its probes at the address health.
	arguments(c *cluster, replica, health string) []string
	// mount writes the files that a replica needs to become ready.
	mount(c *cluster)
}

// A step applies a file of testdata. Its outcomes are arguments of kubectl wait.
type step struct {
	file     string
	outcomes [][]string
}

var jobSet = upstream{
	name: "jobset", module: "sigs.k8s.io/jobset",
	setup: withWebhooks{}, serviceAccount: "jobset-controller-manager", controller: "jobset",
	// The program reads its certificate from the default path, regardless of the configuration.
	fixes: []edit{{"pkg/util/cert/cert.go", "CertDir:        certDir,", "CertDir:        cfg.Webhook.CertDir,"}},
	steps: []step{
		{"create.yaml", [][]string{
			{"jobsets", "-l=outcome=completed", "--for=condition=Completed"},
			{"jobsets", "-l=outcome=failed", "--for=condition=Failed"},
			{"jobsets", "-l=outcome=suspended", "--for=condition=Suspended"},
			{"jobsets", "-l=outcome=ready", "--for=jsonpath={.status.replicatedJobsStatus[0].ready}=2"},
		}},
		{"resume.yaml", [][]string{
			{"jobsets", "-l=outcome=suspended", "--for=condition=Suspended=False"},
			{"jobsets", "-l=outcome=suspended", "--for=jsonpath={.status.replicatedJobsStatus[0].ready}=1"},
		}},
	},
}

var leaderWorkerSet = upstream{
	name: "lws", module: "sigs.k8s.io/lws", main: "/cmd",
	setup: withWebhooks{}, serviceAccount: "lws-controller-manager", controller: "leaderworkerset",
	fixes: append(upgradeWebhook("pkg/webhooks/leaderworkerset_webhook.go"), upgradeWebhook("pkg/webhooks/pod_webhook.go")...),
	steps: []step{
		{"create.yaml", [][]string{{"leaderworkersets", "--all", "--for=condition=Available"}}},
		{"update.yaml", [][]string{
			{"leaderworkersets", "--all", "--for=condition=UpdateInProgress=False"},
			{"leaderworkersets", "--all", "--for=condition=Available"},
		}},
	},
}

// KubeRay takes a successful Get of a new Pod as proof that its List has that Pod, too. If Get is ahead of List, a late watch
// makes it create the Pod again.
var kubeRay = upstream{
	name: "kuberay", module: "github.com/ray-project/kuberay/ray-operator",
	setup: withFlags{}, serviceAccount: "kuberay-operator", controller: "raycluster",
	fixes: slices.Concat(upgradeValidator("pkg/webhooks/v1/raycluster_webhook.go"),
		upgradeValidator("pkg/webhooks/v1/rayjob_webhook.go"), upgradeValidator("pkg/webhooks/v1/rayservice_webhook.go")),
	steps: []step{
		{"create.yaml", [][]string{
			{"rayclusters", "--all", "--for=jsonpath={.status.state}=ready"},
			{"rayclusters", "--all", "--for=jsonpath={.status.readyWorkerReplicas}=2"},
		}},
		{"change.yaml", [][]string{
			{"rayclusters", "-l=outcome=grown", "--for=jsonpath={.status.readyWorkerReplicas}=3"},
			{"rayclusters", "-l=outcome=shrunk", "--for=jsonpath={.status.readyWorkerReplicas}=1"},
			{"rayclusters", "-l=outcome=suspended", "--for=condition=RayClusterSuspended"},
			{"rayclusters", "-l=outcome=suspended", "--for=jsonpath={.status.state}=suspended"},
		}},
	},
	podWatchDelay: time.Second,
	pods: map[string]int{
		"grown-$N-head-": 1, "grown-$N-small-worker-": 3,
		"shrunk-$N-head-": 1, "shrunk-$N-small-worker-": 2,
		"suspended-$N-head-": 1, "suspended-$N-small-worker-": 2,
	},
}
