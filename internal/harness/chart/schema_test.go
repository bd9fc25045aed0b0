package chart

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func writeFile(t *testing.T, dir, name, text string) string {
	t.Helper()
	file := filepath.Join(dir, name)
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestHelmRefusesAMisspeltValue(t *testing.T) {
	const plugin = "scheduler.config.profiles[0].pluginConfig[0]."
	args := func(name, value string) string { return plugin + "name=" + name + "," + plugin + "args." + value }
	const offering = oneOffering + ",autoscaler.offerings[0]."
	for _, test := range []struct{ values, want string }{
		{"autoscaler.stanby=true", "'stanby' not allowed"},
		{"autoscaler.config.policy.disableReclaims=true", "'disableReclaims' not allowed"},
		{"autoscaler.config.policy.consolidationDelay=5min", "/policy/consolidationDelay': '5min'"},
		{"autoscaler.config.kind=Autoscaler", "/config/kind'"},
		{"manager.config.rollup.period=5s", "'rollup' not allowed"},
		{"coordinator.config.backfill.qps=many", "/backfill/qps'"},
		{"scheduler.config.leaderElection.leaseDuration=5", "/leaseDuration'"},
		{args("CapacityRequest", "qsp=1"), "'qsp' not allowed"},
		{args("PlannedNodes", "reservationTime=1m"), "missing properties 'apiVersion', 'kind'"},
		{args("NodeResourcesFit", "scoringStrategy.type=Most"), "/scoringStrategy/type'"},
		{offering + "allocatable.memory=8GB", "/allocatable/memory': '8GB'"},
		{offering + "allocatable.cpus=8", "'cpus'"},
		{offering + "domains[0].stok=1", "'stok' not allowed"},
		{"karpenter.nodePools.instanceTypes[0].price=1", "'price' not allowed"},
		{"pod.nodeSelectors.pool=system", "'nodeSelectors' not allowed"},
		{"pod.tolerations[0].operator=Exist", "/tolerations/0/operator'"},
		{"manager.resources.limits.memory=1GB", "/limits/memory': '1GB'"},
	} {
		if _, err := Render(t.Context(), test.values); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: got error %v, want one with %q", test.values, err, test.want)
		}
	}
}

// unusualValues have nulls, the earlier form of an offering, a plugin of the user, and fields of other Kubernetes versions.
const unusualValues = `{
  global: {anything: 1},
  pod: {priorityClassName: null, tolerations: [{operator: Exists, effect: ""}], evictionResponders: []},
  manager: {resources: {requests: {cpu: 0.5, memory: null}}, config: {demand: "", rollUp: {period: 1.5m, debounce: "0"}}},
  scheduler: {config: {profiles: [{
    plugins: {podGroupPostFilter: {enabled: [{name: CapacityRequest}]}},
    pluginConfig: [{name: Own, args: {anything: 1}}, {name: CapacityRequest, args: null}]}]}},
  autoscaler: {
    config: {provider: {kwok: null, grpc: {address: "provider:9444"}}, policy: {disruptionBudgets: [{nodes: 1}, {nodes: 10%}]}},
    offerings: [{name: a, resources: {cpu: "4"}, taints: ["a=b:NoSchedule"], domains: [{zone: a, rack: b, count: 1}]}]}}`

func TestUnusualValuesRenderAlsoInASubchart(t *testing.T) {
	if _, err := Render(t.Context(), "", "--values", writeFile(t, t.TempDir(), "values.yaml", unusualValues)); err != nil {
		t.Error(err)
	}
	parent := t.TempDir()
	writeFile(t, parent, "Chart.yaml", "{apiVersion: v2, name: parent, version: 1.0.0}")
	writeFile(t, parent, "values.yaml", "global: {team: a}\ndrover: "+unusualValues)
	if err := os.CopyFS(filepath.Join(parent, "charts", "drover"), os.DirFS(filepath.Join("../../..", Dir))); err != nil {
		t.Fatal(err)
	}
	if _, err := Helm(t.Context(), "template", "parent", parent); err != nil {
		t.Error(err)
	}
}

func TestTheChartsOwnConfigurationsAreValidValues(t *testing.T) {
	objects, err := Render(t.Context(), "coordinator.enabled=true,vnaffinity.enabled=true,kueue.dispatcher=true")
	if err != nil {
		t.Fatal(err)
	}
	var values []string
	for _, u := range objects {
		data, _ := u.Object["data"].(map[string]any)
		for _, program := range []string{"scheduler", "manager", "autoscaler", "coordinator"} {
			if text, found := data[program+".yaml"].(string); found {
				text = strings.Replace(text, "standby:\n  enabled: true\n", "", 1) // only autoscaler.standby may set that
				values = append(values, program+":\n config:\n  "+strings.ReplaceAll(text, "\n", "\n  "))
			}
		}
	}
	if len(values) != 4 {
		t.Fatalf("got %d configurations, want 4", len(values))
	}
	if _, err := Render(t.Context(), "", "--values", writeFile(t, t.TempDir(), "values.yaml", strings.Join(values, "\n"))); err != nil {
		t.Error(err)
	}
}
