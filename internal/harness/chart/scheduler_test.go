package chart

import (
	"strings"
	"testing"
)

const coscheduling = "scheduler.config.profiles[0].schedulerName=a,scheduler.config.profiles[0].plugins.multiPoint.enabled[0].name=Coscheduling"

func TestTheSchedulerFollowsTheCluster(t *testing.T) {
	const (
		alpha   = " --api-versions=scheduling.k8s.io/v1alpha2/PodGroup"
		beta    = " --api-versions=scheduling.k8s.io/v1beta1/PodGroup"
		old     = "scheduler.featureGates.GangScheduling=true,scheduler.featureGates.DRAWorkloadResourceClaims=true"
		ignores = "ignores the PodGroups and DeviceTaintRules"
	)
	for name, c := range map[string]struct {
		cluster, values string
		next            bool
		gates, warning  string
	}{
		"1.36":                 {cluster: "1.36.8"},
		"1.36 with PodGroups":  {cluster: "1.36.8" + alpha, gates: "GenericWorkload=true"},
		"1.37":                 {cluster: "1.37.0-eks-1", next: true},
		"1.37 with PodGroups":  {cluster: "1.37.3" + beta, values: "vnaffinity.enabled=true", next: true, gates: "GenericWorkload=true"},
		"1.38":                 {cluster: "1.38.0" + beta, next: true, gates: "GenericWorkload=true"},
		"1.38 with composites": {cluster: "1.38.0 --api-versions=scheduling.k8s.io/v1beta1/CompositePodGroup", next: true, warning: "ignores CompositePodGroups"},
		"1.39":                 {cluster: "1.39.0-gke.1", next: true, warning: "and this is v1.39.0"},
		"a gate turned off":    {cluster: "1.36.8" + alpha, values: "scheduler.featureGates.GenericWorkload=false", gates: "GenericWorkload=false"},
		"gates of 1.36":        {cluster: "1.36.8", values: old, gates: "DRAWorkloadResourceClaims=true,GangScheduling=true"},
		"the same on 1.37":     {cluster: "1.37.3", values: old, next: true, gates: "DRAWorkloadResourceClaims=true"},
		"a chosen version":     {cluster: "1.37.3" + beta, values: "scheduler.version=1.36", warning: ignores},
		"Coscheduling, 1.37":   {cluster: "1.37.3" + beta, values: coscheduling, warning: ignores},
		"the value, 1.37":      {cluster: "1.37.3" + beta, values: withCoscheduling, warning: ignores},
		"Coscheduling, 1.38":   {cluster: "1.38.0", values: coscheduling, warning: "and this is v1.38.0"},
		"a release's values":   {cluster: "1.37.3", values: "scheduler.version=null,scheduler.featureGates=null", next: true},
	} {
		t.Run(name, func(t *testing.T) {
			objects, err := Render(t.Context(), c.values, strings.Fields("--kube-version="+c.cluster)...)
			if err != nil {
				t.Fatal(err)
			}
			all := texts(t, objects)
			got := all["Deployment scheduler"] + all["ConfigMap scheduler-config"]
			for part, want := range map[string]bool{
				`"image":"drover-scheduler:`:           true,
				`"command":["/drover-scheduler-1.37"]`: c.next,
				"podGroupPostFilter":                   c.next,
				"--feature-gates":                      c.gates != "",
				`"--feature-gates=` + c.gates + `"`:    c.gates != "",
				"drover.sh/warning":                    c.warning != "",
				c.warning:                              true,
			} {
				if strings.Contains(got, part) != want {
					t.Errorf("the scheduler's objects contain %s: %t, want %t\n%s", part, !want, want, got)
				}
			}
		})
	}
}

func TestOwnProfilesGetThePluginsForPodGroups(t *testing.T) {
	const (
		requests = `"enabled":[{"name":"CapacityRequest"}]`
		added    = "podGroupPostFilter: disabled: - name: DefaultPreemption enabled: - name: CapacityRequest "
	)
	for _, c := range []struct{ cluster, plugins, want string }{
		{"1.37.3", `{"postFilter":{` + requests + `}}`, added + "- name: DefaultPreemption postFilter:"},
		{"1.37.3", `{"postFilter":{"disabled":[{"name":"*"}],` + requests + `}}`, added + "postFilter:"},
		{"1.37.3", `{"podGroupPostFilter":{},"postFilter":{` + requests + `}}`, "podGroupPostFilter: {}"},
		{"1.37.3", `{}`, "plugins: {}"},
		{"1.36.8", `{"podGroupPostFilter":{` + requests + `}}`, "plugins: {}"},
	} {
		objects, err := Render(t.Context(), "", "--kube-version="+c.cluster, "--set-json", `scheduler.config.profiles=[{"plugins":`+c.plugins+`}]`)
		if err != nil {
			t.Fatal(err)
		}
		if got := texts(t, objects)["ConfigMap scheduler-config"]; !strings.Contains(got, c.want) {
			t.Errorf("%s on %s: got %s, want %s in it", c.plugins, c.cluster, got, c.want)
		}
	}
}

// The benchmarks are measured at 500 requests per second.
func TestTheSchedulerHasTheRateOfTheBenchmarks(t *testing.T) {
	for values, want := range map[string]string{
		"":                        "clientConnection: burst: 1000 qps: 500 ",
		"vnaffinity.enabled=true": "clientConnection: burst: 1000 qps: 500 ",
		coscheduling:              "clientConnection: burst: 1000 qps: 500 ",
		"scheduler.config.clientConnection.qps=50": "clientConnection: burst: 1000 qps: 50 ",
	} {
		objects, err := Render(t.Context(), values)
		if err != nil {
			t.Fatal(err)
		}
		if got := texts(t, objects)["ConfigMap scheduler-config"]; !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s in it", values, got, want)
		}
	}
}

func TestASchedulerThatCannotRunIsRefused(t *testing.T) {
	for _, c := range []struct{ cluster, values, want string }{
		{"1.36.8", "scheduler.version=1.37", "scheduler.version: 1.37: must not be newer"},
		{"1.37.3", "scheduler.version=1.37," + coscheduling, "scheduler.version: 1.37: must be Auto or 1.36"},
		{"1.37.3", "scheduler.featureGates.GangScheduling=false", "GangScheduling: false: has no effect"},
		{"1.38.0", "scheduler.version=1.38", "/scheduler/version"},
		{"1.36.8", "scheduler.featureGates.GenericWorkload=on", "/scheduler/featureGates/GenericWorkload"},
	} {
		if _, err := Render(t.Context(), c.values, "--kube-version="+c.cluster); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s on %s: got %v, want an error with %q", c.values, c.cluster, err, c.want)
		}
	}
}
