package simulate

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"

	"github.com/drover-sh/drover/internal/kubectl"
)

// installedAt is when Drover takes over a cluster whose nodes nobody has removed so far.
const installedAt = 20 * time.Minute

var planSeeds = flag.Uint64("plan-seeds", 1, "clusters of each kind in TestThePlanOfKubectlIsReached")

func TestThePlanOfKubectlIsReached(t *testing.T) {
	t.Setenv("KUBECONFIG", t.TempDir()+"/none")
	var allClaimed, allSaved float64
	services := []string{"plain", "preferred", "zones", "single"}
	for name, charts := range map[string][]string{
		"plain":     {"plain"},
		"services":  services,
		"hard":      {"apart", "hosts", "zones", "plain"},
		"databases": append([]string{"quorum", "database"}, services...),
		"protected": slices.Concat(services, services, []string{"protected", "recreate", "job", "heavy"}),
	} {
		for _, scheduler := range []string{schedulerDrover, schedulerStock} {
			for seed := range *planSeeds {
				t.Run(fmt.Sprintf("%s/%s/%d", name, scheduler, seed), func(t *testing.T) {
					p, result := planAndInstall(t, chartCluster(charts, scheduler, seed))
					now := p.Now.Total.CostPerHour
					saved := now - result.CostPerHour
					t.Logf("now %.3f, planned %.3f, reached %.3f; claimed saving %.3f", now, p.Drover.Total.CostPerHour, result.CostPerHour, p.SavingPerHour)
					if p.SavingPerHour > saved+1e-6 || result.Pending > 0 {
						t.Errorf("the plan claims %.3f; Drover saves %.3f, with %d pending pods", p.SavingPerHour, saved, result.Pending)
					}
					allClaimed += p.SavingPerHour
					allSaved += saved
				})
			}
		}
	}
	if allClaimed <= allSaved/2 {
		t.Errorf("the plans claim %.3f of %.3f, want more than half", allClaimed, allSaved)
	}
}

// planAndInstall runs kubectl drover plan at installedAt, and then an autoscaler with the defaults and without a state.
func planAndInstall(t *testing.T, text string) (p kubectl.Plan, _ *Result) {
	t.Helper()
	scenario, err := Parse([]byte(text))
	must(err)
	prices := t.TempDir() + "/prices.yaml"
	must(os.WriteFile(prices, []byte("apiVersion: config.drover.sh/v1alpha1\nkind: OfferingList\n"+chartOfferings()), 0o600))
	install := func(s *simulation) {
		if !s.runner.policy.DisableReclaim || s.agenda.now.Sub(epoch) < installedAt {
			return
		}
		api := serveObjects(s.clusters["c"].objects)
		defer api.Close()
		var out bytes.Buffer
		cmd := kubectl.Command()
		cmd.SetOut(&out)
		cmd.SetArgs([]string{"plan", "-o=json", "--server", api.URL, "--prices", prices})
		must(cmd.ExecuteContext(t.Context()))
		must(json.Unmarshal(out.Bytes(), &p))
		s.runner.policy.DisableReclaim = false
		must(s.fail(t.Context(), nil, &Fault{Kind: stateLost}))
	}
	result, err := runWith(t.Context(), scenario, watch{step: install})
	must(err)
	return p, result
}

// serveObjects answers discovery and lists, like an API server.
func serveObjects(o *objects) *httptest.Server {
	groups := &metav1.APIGroupList{}
	pages := map[string]any{"/api": metav1.APIVersions{Versions: []string{"v1"}}, "/apis": groups}
	for _, object := range slices.Concat(namespaced, global) {
		kind, err := apiutil.GVKForObject(object, scheme.Scheme)
		if err != nil || kind.Version != "v1" {
			continue
		}
		version := kind.GroupVersion().String()
		root := path.Join("/apis", version)
		if kind.Group == "" {
			root = "/api/v1"
		}
		if pages[root] == nil {
			pages[root] = &metav1.APIResourceList{GroupVersion: version}
			groups.Groups = append(groups.Groups, metav1.APIGroup{Name: kind.Group,
				Versions: []metav1.GroupVersionForDiscovery{{GroupVersion: version, Version: kind.Version}}})
		}
		plural, _ := meta.UnsafeGuessKindToResource(kind)
		resources := pages[root].(*metav1.APIResourceList)
		resources.APIResources = append(resources.APIResources, metav1.APIResource{Name: plural.Resource, Kind: kind.Kind})
		pages[path.Join(root, plural.Resource)] = map[string]any{"apiVersion": version, "kind": kind.Kind + "List",
			"items": o.kinds[reflect.TypeOf(object)].indexer.List()}
	}
	return httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if pages[r.URL.Path] == nil {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		json.NewEncoder(w).Encode(pages[r.URL.Path])
	}))
}

var (
	chartSizes    = []int{2, 4, 8, 16}
	chartFamilies = []struct {
		name         string
		memory, cost float64 // for each core
	}{{"old", 3.6, 0.048}, {"m", 3.6, 0.0445}, {"c", 1.7, 0.038}, {"r", 7.4, 0.057}}
)

// chartOfferings has stock only of the type old-8.
func chartOfferings() string {
	text := "offerings:\n"
	for _, f := range chartFamilies {
		for _, cores := range chartSizes {
			name := fmt.Sprintf("%s-%d", f.name, cores)
			text += fmt.Sprintf(`- {name: %s, cost: %.4f, allocatable: {cpu: %dm, memory: %.0fMi, pods: "58"},
  domains: [{name: a, stock: %[5]d}, {name: b, stock: %[5]d}, {name: c, stock: %[5]d}]}
`, name, f.cost*float64(cores), 1000*cores-90, 1024*f.memory*float64(cores), 1000*count(name == "old-8"))
		}
	}
	return text
}

// chartShapes are the fields by which the workloads of common charts differ. SELF selects their pods. Without replicas, they shrink.
var chartShapes = map[string]struct {
	replicas                            int
	workload, annotations, spec, budget string
}{
	"plain":     {},
	"single":    {replicas: 1, budget: "minAvailable: 1"},
	"preferred": {spec: chartPrefersApart, budget: "maxUnavailable: 1"},
	"zones":     {spec: "topologySpreadConstraints: [{maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: DoNotSchedule, SELF}]"},
	"hosts":     {spec: "topologySpreadConstraints: [{maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule, SELF}]"},
	"apart":     {replicas: 3, spec: "affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, SELF}]}}"},
	"quorum":    {replicas: 3, workload: chartVolume, spec: chartPrefersApart, budget: "maxUnavailable: 1"},
	"database":  {replicas: 1, workload: chartVolume},
	"recreate":  {replicas: 1, workload: "strategy: Recreate,"},
	"job":       {replicas: 1, workload: "kind: Job, duration: 100h,"},
	"protected": {replicas: 1, annotations: `cluster-autoscaler.kubernetes.io/safe-to-evict: "false"`},
	"heavy":     {replicas: 2, annotations: `fleet.lucy.sh/eviction-weight: "1000"`},
}

const (
	chartPrefersApart = `affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [
    {weight: 1, podAffinityTerm: {topologyKey: kubernetes.io/hostname, SELF}}]}}`
	chartVolume = `kind: StatefulSet, volumeClaimTemplates: [{metadata: {name: data},
    spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}}],`
)

// chartCluster returns a scenario in which twelve workloads start on one instance type, and some of them shrink.
func chartCluster(shapes []string, scheduler string, seed uint64) string {
	text := fmt.Sprintf(`seed: %d
until: 4h
policy: {disableReclaim: true}
%sclusters:
- id: c
  scheduler: %s
  pods: {start: 10s, stop: 5s}
  objects:
  - {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk, volumeBindingMode: WaitForFirstConsumer}
  - {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {selector: {matchLabels: {app: agent}}, template: {metadata: {labels: {app: agent}},
    spec: {tolerations: [{operator: Exists}], containers: [{name: c, resources: {requests: {cpu: 150m, memory: 200Mi}}}]}}}}
events:
`, seed, chartOfferings(), scheduler)
	schedulerName := map[string]string{schedulerDrover: "drover-scheduler", schedulerStock: "default-scheduler"}[scheduler]
	random := rand.New(rand.NewPCG(seed, 0))
	for i := range 12 {
		shape := chartShapes[shapes[i%len(shapes)]]
		name := fmt.Sprint(shapes[i%len(shapes)], i)
		labels := fmt.Sprintf("{app.kubernetes.io/name: %s, app.kubernetes.io/instance: shop}", name)
		peak := shape.replicas
		if peak == 0 {
			peak = 6 + random.IntN(12)
		}
		cpu := []int{100, 250, 500, 1000, 1500}[random.IntN(5)]
		text += fmt.Sprintf(`- {cluster: c, create: {name: %s, replicas: %d, %s template: {metadata: {labels: %s, annotations: {%s}},
    spec: {schedulerName: %s, containers: [{name: c, resources: {requests: {cpu: %dm, memory: %dMi}}}], %s}}}}
`, name, peak, shape.workload, labels, shape.annotations, schedulerName, cpu, cpu<<random.IntN(4),
			strings.ReplaceAll(shape.spec, "SELF", "labelSelector: {matchLabels: "+labels+"}"))
		if shape.replicas == 0 {
			text += fmt.Sprintf("- {at: 10m, cluster: c, scale: {name: %s, replicas: %d}}\n", name, 2+random.IntN(peak-2))
		}
		if shape.budget != "" {
			text += fmt.Sprintf("- {cluster: c, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: %s}, spec: {%s, selector: {matchLabels: %s}}}}\n",
				name, shape.budget, labels)
		}
	}
	for _, f := range chartFamilies {
		for _, cores := range chartSizes {
			text += fmt.Sprintf("- {at: %s, offering: %s-%d, stock: {a: 1000, b: 1000, c: 1000}}\n", installedAt, f.name, cores)
		}
	}
	return text
}
