package chart

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

var rewrite = flag.Bool("rewrite", false, "rewrite the files that tests compare with the chart")

// Each combination installs exactly the objects that testdata/objects.txt lists for it.
func TestCombinationsInstallTheirObjects(t *testing.T) {
	combinations := map[string][]string{} // by the object
	for name, values := range Combinations {
		objects, err := Render(t.Context(), values)
		if err != nil {
			t.Fatal(err)
		}
		for _, u := range objects {
			object := u.GetKind() + " " + u.GetName()
			if strings.HasPrefix(object, "Job "+uninstallJob) {
				object = "Job " + uninstallJob // without the hash
			}
			if slices.Contains(combinations[object], name) {
				t.Errorf("%s: %s is there twice", name, object)
			}
			combinations[object] = append(combinations[object], name)
		}
	}
	var lines []string
	for object, names := range combinations {
		slices.Sort(names)
		lines = append(lines, object+": "+strings.Join(names, " ")+"\n")
	}
	slices.Sort(lines)
	got := strings.Join(lines, "")
	file := filepath.Join("testdata", "objects.txt")
	if *rewrite {
		if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Errorf("objects differ from %s (-want +got); if this is intended, run the test with -rewrite:\n%s", file, diff)
	}
}

func TestErrorNamesTheWrongValue(t *testing.T) {
	for values, want := range map[string]string{
		"karpenter.clusters[0].id=east":                    "karpenter.clusters: must be empty",
		fileMode + "karpenter.clusters[0].id=cluster-1":    "karpenter.clusters[0].id: cluster-1",
		nodePoolMode + "karpenter.reservations.cr-1=4":     "karpenter.reservations: has no effect",
		"clusterapi.enabled=true,karpenter.enabled=true":   "clusterapi.enabled: must be false where",
		"kueue.dispatcher=true,manager.enabled=false":      "kueue.dispatcher: must be false where manager.enabled is false",
		"kueue.dispatcher=hub":                             "at '/kueue/dispatcher'",
		"managr.enabled=true":                              "'managr' not allowed",
		"namespace=Fleet":                                  "at '/namespace': 'Fleet'",
		"clusterID=a/b":                                    "at '/clusterID': 'a/b'",
		"image.registry=r/":                                "at '/image/registry': 'r/'",
		"autoscaler.replicas=2":                            "autoscaler.replicas: 2: must be 0 or 1 where autoscaler.sharded is false",
		"autoscaler.sharded=true,coordinator.enabled=true": "autoscaler.config.state: required where autoscaler.sharded is true",
		"scheduler.replicas=-1":                            "at '/scheduler/replicas'",
		"certificates.issuer=other":                        "at '/certificates/issuer'",
		"tracing.endpoint=here":                            "at '/tracing/endpoint': 'here'",
		"manager.sharded=true":                             "coordinator.enabled: must be true where manager.sharded is true",
		"autoscaler.enabled=false":                         "manager.config.autoscaler.address: required where autoscaler.enabled is false",
	} {
		if _, err := Render(t.Context(), values); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got error %v, want one with %q", values, err, want)
		}
	}
}

func TestNoObjectHasTheDefaultNamespaceOrClusterID(t *testing.T) {
	for name, values := range Combinations {
		objects, err := Render(t.Context(), strings.TrimPrefix(values+",namespace=elsewhere,clusterID=blue", ","))
		if err != nil {
			t.Fatal(err)
		}
		for _, u := range objects {
			if u.GetKind() == "CustomResourceDefinition" {
				continue // descriptions contain defaults
			}
			text, err := u.MarshalJSON()
			if err != nil {
				t.Fatal(err)
			}
			for _, word := range []string{"fleet-system", "cluster-1"} {
				if strings.Contains(string(text), word) {
					t.Errorf("%s: %s %s has %s", name, u.GetKind(), u.GetName(), word)
				}
			}
		}
	}
}

func TestProfilingIsOnlyOnWhereAValueAsksForIt(t *testing.T) {
	objects, err := Render(t.Context(), "coordinator.enabled=true,autoscaler.config.enableProfiling=true")
	if err != nil {
		t.Fatal(err)
	}
	var enabled []string
	for _, u := range objects {
		if u.GetKind() == "ConfigMap" && strings.Contains(fmt.Sprint(u.Object["data"]), "enableProfiling: true") {
			enabled = append(enabled, u.GetName())
		}
	}
	if !slices.Equal(enabled, []string{"drover-autoscaler-config"}) {
		t.Errorf("profiling is on in %v", enabled)
	}
}

func TestValuesReachTheObjects(t *testing.T) {
	all := "coordinator.enabled=true,"
	for _, c := range []struct {
		values, kind, name string
		path               []string
		want               any
	}{
		{"image.registry=r.example/drover,image.tag=v1", "Deployment", "drover-manager", []string{"image"}, "r.example/drover/drover-manager:v1"},
		{"scheduler.resources.requests.cpu=2", "Deployment", "drover-scheduler", []string{"resources", "requests", "cpu"}, int64(2)},
		{"scheduler.resources.requests.cpu=2", "Deployment", "drover-scheduler", []string{"resources", "requests", "memory"}, "256Mi"},
		{"pod.nodeSelector.pool=system", "Deployment", "drover-autoscaler", []string{"nodeSelector", "pool"}, "system"},
		{"coordinator.replicas=5", "Deployment", "drover-coordinator", []string{"replicas"}, int64(5)},
		{"", "CustomResourceDefinition", "watchgroups.loadbalance.k8s.io", []string{"helm.sh/resource-policy"}, "keep"},
		{"serviceMonitor.enabled=true,serviceMonitor.labels.release=p", "ServiceMonitor", "drover-manager", []string{"release"}, "p"},
		{"alerts.enabled=true,alerts.labels.release=p", "PrometheusRule", "drover", []string{"release"}, "p"},
		{"autoscaler.credentials=bucket", "Deployment", "drover-autoscaler", []string{"envFrom"},
			[]any{map[string]any{"secretRef": map[string]any{"name": "bucket"}}}},
		{"dashboards.enabled=true", "ConfigMap", "drover-dashboard-capacity", []string{"grafana_dashboard"}, "1"},
	} {
		t.Run(c.values+" "+strings.Join(c.path, "."), func(t *testing.T) {
			objects, err := Render(t.Context(), all+c.values)
			if err != nil {
				t.Fatal(err)
			}
			i := slices.IndexFunc(objects, func(u *unstructured.Unstructured) bool {
				return u.GetKind() == c.kind && u.GetName() == c.name
			})
			if i < 0 {
				t.Fatalf("no %s %s", c.kind, c.name)
			}
			// The paths begin at one of these.
			u := objects[i].Object
			pod, _, _ := unstructured.NestedMap(u, "spec", "template", "spec")
			containers, _, _ := unstructured.NestedSlice(pod, "containers")
			places := []any{u["spec"], pod, u["metadata"].(map[string]any)["annotations"], u["metadata"].(map[string]any)["labels"]}
			for _, place := range append(places, containers...) {
				fields, _ := place.(map[string]any)
				if got, found, _ := unstructured.NestedFieldNoCopy(fields, c.path...); found {
					if !cmp.Equal(got, c.want) {
						t.Errorf("got %v, want %v", got, c.want)
					}
					return
				}
			}
			if c.want != nil {
				t.Errorf("got nothing, want %v", c.want)
			}
		})
	}
}

func TestAlertsAreThoseOfTheEnabledComponents(t *testing.T) {
	for values, want := range map[string][]string{
		"coordinator.enabled=true":                       {"drover-scheduler", "drover-manager", "drover-autoscaler", "drover-coordinator"},
		"manager.enabled=false,autoscaler.enabled=false": {"drover-scheduler"},
		"kueue.enabled=true":                             {"drover-scheduler", "drover-manager", "drover-kueue", "drover-autoscaler"},
		"kueue.standalone=true":                          {"drover-kueue"},
	} {
		objects, err := Render(t.Context(), "alerts.enabled=true,"+values)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, u := range objects {
			groups, _, _ := unstructured.NestedSlice(u.Object, "spec", "groups")
			for _, group := range groups {
				got = append(got, group.(map[string]any)["name"].(string))
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: alerts of %v, want %v", values, got, want)
		}
	}
}

// A cluster's id may be a number, and a namespace may contain the default id.
func TestUnusualNames(t *testing.T) {
	out, err := Helm(t.Context(), "template", "drover", Dir, "--set-string", "clusterID=123456789012", "--set", "namespace=cluster-1-fleet,kwok.enabled=true")
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`clusterID: "123456789012"`, `- id: "123456789012"`, "address: drover-autoscaler.cluster-1-fleet.svc:9443"} {
		if !strings.Contains(out, want) {
			t.Errorf("no %s", want)
		}
	}
}

func TestNetworkPoliciesAllowThePortsOfAddresses(t *testing.T) {
	out, err := Helm(t.Context(), "template", "drover", Dir, "--set", "manager.config.autoscaler.address=autoscaler.example:7443,"+
		"tracing.endpoint=[fd00::1]:4317,autoscaler.config.provider.grpc.address=provider.example:7444")
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"port: 7443}", "port: 4317}", "port: 7444}"} {
		if !strings.Contains(out, want) {
			t.Errorf("no NetworkPolicy with %s", want)
		}
	}
}

// OpenShift refuses pods with a user id outside of their namespace's range.
func TestNoUserIDsOnOpenShift(t *testing.T) {
	out, err := Helm(t.Context(), "template", "drover", Dir, "--set", "coordinator.enabled=true", "--api-versions", "security.openshift.io/v1")
	if err != nil {
		t.Fatal(err)
	}
	for _, field := range []string{"runAsUser:", "runAsGroup:", "fsGroup:"} {
		if strings.Contains(out, field) {
			t.Errorf("a pod has %s", field)
		}
	}
}

// Kubernetes serves MutatingAdmissionPolicy since 1.36.
func TestNoMutatingAdmissionPolicyInOldKubernetes(t *testing.T) {
	for version, want := range map[string]bool{"1.35.4": false, "1.36.0": true} {
		out, err := Helm(t.Context(), "template", "drover", Dir, "--set", "coordinator.enabled=true", "--kube-version", version)
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Contains(out, "kind: MutatingAdmissionPolicy\n"); got != want {
			t.Errorf("Kubernetes %s: MutatingAdmissionPolicy %v, want %v", version, got, want)
		}
	}
}

// The images are only for Linux, and Windows nodes often have no taint.
func TestAllPodsSelectLinuxAndPreferNodesThatDroverHasNotLaunched(t *testing.T) {
	objects, err := Render(t.Context(), nodePoolMode+"coordinator.enabled=true,pod.nodeSelector.pool=system,autoscaler.config.previousState="+inVolume)
	if err != nil {
		t.Fatal(err)
	}
	var checked int
	for _, u := range objects {
		pod, found, _ := unstructured.NestedMap(u.Object, "spec", "template", "spec")
		if !found {
			continue
		}
		checked++
		if want := (map[string]any{"kubernetes.io/os": "linux", "pool": "system"}); !cmp.Equal(pod["nodeSelector"], want) {
			t.Errorf("%s selects %v, want %v", u.GetName(), pod["nodeSelector"], want)
		}
		preferred, _, _ := unstructured.NestedSlice(pod, "affinity", "nodeAffinity", "preferredDuringSchedulingIgnoredDuringExecution")
		if !strings.Contains(fmt.Sprint(preferred), "key:fleet.lucy.sh/provisioned operator:DoesNotExist") {
			t.Errorf("%s prefers %v", u.GetName(), preferred)
		}
	}
	if checked < 7 {
		t.Errorf("checked %d workloads, want at least the five programs, the move and a hook", checked)
	}
}
