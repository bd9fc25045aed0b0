package integration

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	sigsyaml "sigs.k8s.io/yaml"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/base/inputs"
	"github.com/drover-sh/drover/internal/harness/chart"
	"github.com/drover-sh/drover/internal/sharding/coordinator"
	"github.com/drover-sh/drover/internal/sharding/watchgroup"
)

// build renders the chart with one of the combinations of values, and with more flags of Helm.
func build(t *testing.T, name string, flags ...string) []*unstructured.Unstructured {
	t.Helper()
	values, ok := chart.Combinations[name]
	if !ok {
		t.Fatalf("no combination %q", name)
	}
	objects, err := chart.Render(t.Context(), values, flags...)
	if err != nil {
		t.Fatal(err)
	}
	return objects
}

// kindOf returns the objects of one kind.
func kindOf[T any](t *testing.T, objects []*unstructured.Unstructured, kind string) []T {
	t.Helper()
	var found []T
	for _, u := range objects {
		if u.GetKind() != kind {
			continue
		}
		var object T
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(u.Object, &object); err != nil {
			t.Fatal(err)
		}
		found = append(found, object)
	}
	return found
}

// podTemplates returns the pod templates by the name of the workload.
func podTemplates(t *testing.T, objects []*unstructured.Unstructured) map[string]corev1.PodTemplateSpec {
	t.Helper()
	templates := map[string]corev1.PodTemplateSpec{}
	for _, d := range kindOf[appsv1.Deployment](t, objects, "Deployment") {
		templates[d.Name] = d.Spec.Template
	}
	for _, s := range kindOf[appsv1.StatefulSet](t, objects, "StatefulSet") {
		templates[s.Name] = s.Spec.Template
	}
	if len(templates) == 0 {
		t.Fatal("no workload")
	}
	return templates
}

// The API server accepts all objects of each combination, without unknown fields.
func TestManifestsAreAcceptedByTheAPIServer(t *testing.T) {
	for _, name := range slices.Sorted(maps.Keys(chart.Combinations)) {
		t.Run(name, func(t *testing.T) {
			var objects strings.Builder
			for _, u := range build(t, name) {
				if strings.HasPrefix(u.GetAPIVersion(), "cert-manager.io/") {
					continue
				}
				if u.GetKind() == "Deployment" {
					u.SetName(u.GetName() + "-new") // an apply would keep the strategy that Helm has installed
				}
				object, err := json.Marshal(u)
				if err != nil {
					t.Fatal(err)
				}
				fmt.Fprintf(&objects, "---\n%s\n", object)
			}
			if out, err := kubectlWithInput(t.Context(), objects.String(), "apply", "--server-side", "--dry-run=server",
				"--validate=strict", "--warnings-as-errors", "--force-conflicts", "-f", "-"); err != nil {
				t.Errorf("%v\n%s", err, out)
			}
		})
	}
}

// All pods satisfy the restricted Pod Security Standard, which the namespace enforces.
func TestManifestsPodsAreRestricted(t *testing.T) {
	dryRun := client.NewDryRunClient(env.client)
	pod := func(template corev1.PodTemplateSpec, mutate func(*corev1.Pod)) error {
		p := &corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: *template.Spec.DeepCopy()}
		p.Namespace = system
		p.GenerateName = "restricted-"
		p.Spec.ServiceAccountName = "default" // some ServiceAccounts do not exist
		mutate(p)
		return dryRun.Create(t.Context(), p)
	}
	templates := podTemplates(t, build(t, "default"))
	maps.Copy(templates, podTemplates(t, build(t, "watchgroup")))
	for name, template := range templates {
		t.Run(name, func(t *testing.T) {
			if err := pod(template, func(*corev1.Pod) {}); err != nil {
				t.Errorf("refused: %v", err)
			}
			for rule, weaken := range map[string]func(*corev1.Pod){
				"capabilities": func(p *corev1.Pod) { p.Spec.Containers[0].SecurityContext.Capabilities = nil },
				"runAsNonRoot": func(p *corev1.Pod) { p.Spec.SecurityContext.RunAsNonRoot = nil },
				"seccomp":      func(p *corev1.Pod) { p.Spec.SecurityContext.SeccompProfile = nil },
			} {
				if err := pod(template, weaken); err == nil || !strings.Contains(err.Error(), "restricted") {
					t.Errorf("without %s it should violate the restricted standard, but: %v", rule, err)
				}
			}

			c := template.Spec.Containers[0]
			if c.SecurityContext.ReadOnlyRootFilesystem == nil || !*c.SecurityContext.ReadOnlyRootFilesystem {
				t.Error("the root filesystem is writable")
			}
			if c.LivenessProbe == nil || c.ReadinessProbe == nil {
				t.Error("a probe is missing")
			}
			if c.Resources.Requests.Cpu().IsZero() || c.Resources.Requests.Memory().IsZero() ||
				c.Resources.Limits.Memory().IsZero() {
				t.Errorf("resources are incomplete: %v", c.Resources)
			}
			if template.Spec.ServiceAccountName != name {
				t.Errorf("runs as ServiceAccount %q, want %q", template.Spec.ServiceAccountName, name)
			}
			if template.Spec.SchedulerName != "" {
				t.Errorf("has schedulerName %q, want the default scheduler", template.Spec.SchedulerName)
			}
		})
	}
}

// The files in configurations and arguments are mounted, and the mounted ConfigMaps and Secrets exist.
func TestManifestsMountAllFiles(t *testing.T) {
	for _, name := range slices.Sorted(maps.Keys(chart.Combinations)) {
		t.Run(name, func(t *testing.T) {
			objects := build(t, name)
			configMaps := map[string]corev1.ConfigMap{}
			for _, c := range kindOf[corev1.ConfigMap](t, objects, "ConfigMap") {
				configMaps[c.Name] = c
			}
			// drover-certificates creates them, see its test.
			secrets := []string{"drover-autoscaler-tls", "drover-manager-tls", "drover-coordinator-tls", "drover-dispatcher-tls", "drover-scheduler-tls"}
			for workload, template := range podTemplates(t, objects) {
				files := map[string]bool{}
				text := strings.Join(template.Spec.Containers[0].Args, "\n")
				for _, m := range template.Spec.Containers[0].VolumeMounts {
					i := slices.IndexFunc(template.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == m.Name })
					if i < 0 {
						t.Errorf("%s mounts volume %s, which it does not declare", workload, m.Name)
						continue
					}
					switch v := template.Spec.Volumes[i]; {
					case v.ConfigMap != nil:
						c, ok := configMaps[v.ConfigMap.Name]
						if !ok {
							t.Errorf("%s mounts ConfigMap %s, which is not there", workload, v.ConfigMap.Name)
						}
						for key, value := range c.Data {
							files[filepath.Join(m.MountPath, key)] = true
							text += "\n" + value
						}
					case v.Secret != nil && v.Secret.SecretName == "drover-clusters": // the user creates it, with a key for each cluster
						files[filepath.Join(m.MountPath, "east")] = true
					case v.Secret != nil:
						if !slices.Contains(secrets, v.Secret.SecretName) {
							t.Errorf("%s mounts Secret %s, which nothing creates", workload, v.Secret.SecretName)
						}
						for _, key := range []string{".", "ca.crt", "tls.crt", "tls.key"} {
							files[filepath.Join(m.MountPath, key)] = true
						}
					}
				}
				for _, word := range strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(" \n=\"'", r) }) {
					if strings.HasPrefix(word, "/etc/") && !files[word] {
						t.Errorf("%s reads %s, which is in no volume", workload, word)
					}
				}
			}
		})
	}
}

// The cluster id and the address of the autoscaler are the same in all objects.
func TestManifestsIdentity(t *testing.T) {
	for _, name := range []string{"default", "cert-manager", "kueue", "sharded-manager", "sharded-autoscaler"} {
		t.Run(name, func(t *testing.T) {
			objects := build(t, name, withKWOK)
			manager := &configv1alpha1.ManagerConfiguration{}
			autoscaler := &configv1alpha1.AutoscalerConfiguration{}
			shippedConfig(t, objects, "manager.yaml", manager)
			shippedConfig(t, objects, "autoscaler.yaml", autoscaler)
			if manager.ClusterID != ownCluster {
				t.Errorf("the manager's clusterID is %q, want %q", manager.ClusterID, ownCluster)
			}
			clusters := autoscaler.Provider.KWOK.Clusters
			if len(clusters) != 1 || clusters[0].ID != manager.ClusterID {
				t.Errorf("the provider knows clusters %v, want %q only", clusters, manager.ClusterID)
			}
			service := kindOf[corev1.Service](t, objects, "Service")[0]
			host, port, _ := strings.Cut(manager.Autoscaler.Address, ":")
			if host != service.Name+"."+service.Namespace+".svc" || port != fmt.Sprint(service.Spec.Ports[0].Port) {
				t.Errorf("the manager calls %s, the Service is %s", manager.Autoscaler.Address, service.Name)
			}
			for _, u := range objects {
				if u.GetKind() != "Certificate" {
					continue
				}
				names, _, _ := unstructured.NestedStringSlice(u.Object, "spec", "dnsNames")
				uris, _, _ := unstructured.NestedStringSlice(u.Object, "spec", "uris")
				switch u.GetName() {
				case "drover-autoscaler":
					if !slices.Contains(names, host) {
						t.Errorf("the autoscaler's certificate is for %v, not for %s", names, host)
					}
				case "drover-manager":
					if want := "spiffe://drover/cluster/" + manager.ClusterID; !slices.Equal(uris, []string{want}) {
						t.Errorf("the manager's certificate is for %v, want %s", uris, want)
					}
				}
			}
		})
	}
}

// The coordinator's Service has the port of its webhook, and the webhook configuration names that Service.
func TestManifestsCoordinator(t *testing.T) {
	objects := build(t, "watchgroup")
	config := &configv1alpha1.CoordinatorConfiguration{}
	shippedConfig(t, objects, "coordinator.yaml", config)
	service := kindOf[corev1.Service](t, objects, "Service")[0]
	container := podTemplates(t, objects)["drover-coordinator"].Spec.Containers[0]
	i := slices.IndexFunc(container.Ports, func(p corev1.ContainerPort) bool {
		return p.Name == service.Spec.Ports[0].TargetPort.String()
	})
	if i < 0 || config.Webhook.BindAddress != fmt.Sprintf(":%d", container.Ports[i].ContainerPort) {
		t.Errorf("the Service leads to port %v, the webhook listens on %s", service.Spec.Ports[0].TargetPort, config.Webhook.BindAddress)
	}
	var text bytes.Buffer
	if err := coordinator.WriteWebhook(inputs.Reader{Stderr: io.Discard, Stdin: strings.NewReader(`
apiVersion: loadbalance.k8s.io/v1alpha1
kind: WatchGroupList
items:
- {metadata: {namespace: a, name: b}, spec: {resources: [{resource: pods}]}}
`)}, &text, system, ""); err != nil {
		t.Fatal(err)
	}
	var hook admissionregistrationv1.MutatingWebhookConfiguration
	if err := sigsyaml.UnmarshalStrict(text.Bytes(), &hook); err != nil {
		t.Fatal(err)
	}
	if to := hook.Webhooks[0].ClientConfig.Service; to.Name != service.Name || to.Namespace != service.Namespace ||
		*to.Path != watchgroup.WebhookPath {
		t.Errorf("the webhook's configuration calls %s/%s%s", to.Namespace, to.Name, *to.Path)
	}
	role := &rbacv1.ClusterRole{}
	for _, r := range kindOf[rbacv1.ClusterRole](t, objects, "ClusterRole") {
		if r.Name == "drover-coordinator" {
			role = &r
		}
	}
	if !slices.ContainsFunc(role.Rules, func(r rbacv1.PolicyRule) bool { return slices.Contains(r.ResourceNames, hook.Name) }) {
		t.Errorf("the coordinator may not read %s", hook.Name)
	}
}

// With an external autoscaler, the chart installs no autoscaler, and the manager connects with mutual TLS.
func TestManifestsExternalAutoscaler(t *testing.T) {
	objects := build(t, "external-autoscaler")
	manager := &configv1alpha1.ManagerConfiguration{}
	shippedConfig(t, objects, "manager.yaml", manager)
	if tls := manager.Autoscaler.TLS; tls.Insecure || tls.CAFile == "" || tls.CertFile == "" || tls.KeyFile == "" {
		t.Errorf("the connection to the autoscaler has no mutual TLS: %+v", tls)
	}
	for _, u := range objects {
		if strings.Contains(u.GetName(), "drover-autoscaler") {
			t.Errorf("%s %s belongs to the autoscaler", u.GetKind(), u.GetName())
		}
	}
}

func TestManifestsSchedulerConfiguration(t *testing.T) {
	var deployed map[string]any
	data, err := os.ReadFile(filepath.Join(env.root, "manifests/chart/config/scheduler.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	if err := sigsyaml.UnmarshalStrict(data, &deployed); err != nil {
		t.Fatal(err)
	}
	election, _ := deployed["leaderElection"].(map[string]any)
	if election["leaderElect"] != true || election["resourceName"] != "drover-scheduler" ||
		election["resourceNamespace"] != system {
		t.Errorf("leader election uses the Lease of kube-scheduler: %v", election)
	}
}

// With VNAffinity, there is a profile with valid args for each role.
func TestManifestsVNAffinityConfiguration(t *testing.T) {
	var config struct {
		Profiles []struct {
			SchedulerName string `json:"schedulerName"`
			PluginConfig  []struct {
				Name string          `json:"name"`
				Args json.RawMessage `json:"args"`
			} `json:"pluginConfig"`
		} `json:"profiles"`
	}
	for _, c := range kindOf[corev1.ConfigMap](t, build(t, "vnaffinity"), "ConfigMap") {
		if err := sigsyaml.Unmarshal([]byte(c.Data["scheduler.yaml"]), &config); err != nil {
			t.Fatal(err)
		}
	}
	roles := map[string]bool{}
	for _, profile := range config.Profiles {
		for _, plugin := range profile.PluginConfig {
			if plugin.Name != "VNAffinity" {
				continue
			}
			args := &configv1alpha1.VNAffinityArgs{}
			if err := configv1alpha1.Decode(plugin.Args, args); err != nil {
				t.Errorf("profile %s: %v", profile.SchedulerName, err)
			}
			roles["members"] = roles["members"] || args.Members != nil
			roles["objects"] = roles["objects"] || args.Objects != nil
		}
	}
	if !roles["members"] || !roles["objects"] {
		t.Errorf("enabled roles: %v", roles)
	}
}

// By default all traffic is denied, and each allowed port exists.
func TestManifestsNetworkIsClosed(t *testing.T) {
	objects := build(t, "default")
	ports := map[string]bool{}
	for name, template := range podTemplates(t, objects) {
		if template.Labels["app.kubernetes.io/part-of"] != "drover" {
			t.Errorf("pods of %s are not under the default policy", name)
		}
		for _, p := range template.Spec.Containers[0].Ports {
			ports[p.Name] = true
		}
	}
	denied := false
	for _, u := range objects {
		if u.GetKind() != "NetworkPolicy" {
			continue
		}
		ingress, _, _ := unstructured.NestedSlice(u.Object, "spec", "ingress")
		egress, _, _ := unstructured.NestedSlice(u.Object, "spec", "egress")
		types, _, _ := unstructured.NestedStringSlice(u.Object, "spec", "policyTypes")
		if len(ingress) == 0 && len(egress) == 0 && slices.Equal(types, []string{"Ingress", "Egress"}) {
			denied = true
		}
		for _, rule := range ingress {
			allowed, _, _ := unstructured.NestedSlice(rule.(map[string]any), "ports")
			if len(allowed) == 0 {
				t.Errorf("policy %s opens every port", u.GetName())
			}
			for _, p := range allowed {
				if port := p.(map[string]any)["port"]; !ports[fmt.Sprint(port)] {
					t.Errorf("policy %s opens port %v, which no pod has", u.GetName(), port)
				}
			}
		}
	}
	if !denied {
		t.Error("no policy closes everything by default")
	}
}

// The controllers can create all pods: admission in the namespace accepts them.
func TestManifestsWorkloadsCreateTheirPods(t *testing.T) {
	want := map[string]int{"drover-scheduler": 2, "drover-manager": 2, "drover-autoscaler": 2, "drover-certificates": 1}
	eventually(t, "every replica exists as a pod", func(ctx context.Context) (bool, string) {
		var pods corev1.PodList
		if failure := list(ctx, &pods, client.InNamespace(system)); failure != "" {
			return false, failure
		}
		got := map[string]int{}
		for _, p := range pods.Items {
			got[p.Labels["app.kubernetes.io/name"]]++
		}
		return equality.Semantic.DeepEqual(got, want), fmt.Sprintf("%v, want %v", got, want)
	})
}

// TestReadmeDeploys runs the commands of the README, except for those of the
// suite's own setup: images and installation. Then a pod has a CapacityRequest and gets a node.
func TestReadmeDeploys(t *testing.T) {
	commands := commandsOf(t, "README.md", "Deploy it to a cluster")
	if len(commands) != 4 || !slices.Equal(commands[0].Args[:2], []string{"make", "images"}) || !slices.Equal(commands[1].Args[:2], []string{"helm", "install"}) {
		t.Fatalf("commands %v", commands)
	}
	startFleet(t, fleetOptions{offerings: shippedOfferings(t), kubeScheduler: true})
	staticNode(t, "small", "cpu", "1") // without a node, the back-stop would write the requests
	ns := namespace(t, "example")
	if out, err := enter(t.Context(), commands[2], "-n", ns); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	eventually(t, "the last command shows the pod's request", func(ctx context.Context) (bool, string) {
		out, err := enter(ctx, commands[3], "-n", ns)
		return err == nil && strings.Contains(out, "cr-trainer-") && strings.Contains(out, "Acknowledged"), out
	})
	eventually(t, "the pod has a node", func(ctx context.Context) (bool, string) {
		var pods corev1.PodList
		failure := list(ctx, &pods, client.InNamespace("example"))
		return len(pods.Items) == 1 && pods.Items[0].Spec.NodeName != "", failure
	})
}

// The roles view, edit and admin can read Drover's objects. Only a separate role can create CapacityRequests.
func TestManifestsUserRoles(t *testing.T) {
	subject := func(verb, resource, role string) string {
		out, _ := kubectl(t.Context(), "auth", "can-i", verb, resource+".fleet.lucy.sh", "-n", "default", "--as", role)
		return strings.TrimSpace(out)
	}
	for _, role := range []string{"view", "edit", "drover-capacity-buyer"} {
		binding := fmt.Sprintf(`{"apiVersion":"rbac.authorization.k8s.io/v1","kind":"RoleBinding",
			"metadata":{"name":"user-%[1]s","namespace":"default"},
			"roleRef":{"apiGroup":"rbac.authorization.k8s.io","kind":"ClusterRole","name":"%[1]s"},
			"subjects":[{"apiGroup":"rbac.authorization.k8s.io","kind":"User","name":"%[1]s"}]}`, role)
		if out, err := kubectlWithInput(t.Context(), binding, "create", "-f", "-"); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	t.Cleanup(func() {
		ctx, cancel := cleanupContext()
		defer cancel()
		if out, err := kubectl(ctx, "delete", "rolebinding", "-n", "default", "user-view", "user-edit",
			"user-drover-capacity-buyer"); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
	})
	// kube-controller-manager needs a moment to aggregate the roles.
	for _, c := range []struct{ verb, resource, user, want string }{
		{"list", "capacityrequests", "view", "yes"},
		{"create", "capacityrequests", "edit", "no"},
		{"create", "capacityrequests", "drover-capacity-buyer", "yes"},
		{"create", "capacityrequests", "view", "no"},
		{"list", "upcomingnodes", "edit", "yes"},
		{"create", "upcomingnodes", "edit", "no"},
		{"patch", "availablecapacities", "edit", "no"},
	} {
		eventually(t, fmt.Sprintf("%s may %s %s: %s", c.user, c.verb, c.resource, c.want),
			func(context.Context) (bool, string) {
				got := subject(c.verb, c.resource, c.user)
				return got == c.want, got
			})
	}
}

// shippedConfig decodes a configuration file of the manifests.
func shippedConfig(t *testing.T, objects []*unstructured.Unstructured, file string, into configv1alpha1.Configuration) {
	t.Helper()
	for _, c := range kindOf[corev1.ConfigMap](t, objects, "ConfigMap") {
		if data, ok := c.Data[file]; ok {
			if err := configv1alpha1.Decode([]byte(data), into); err != nil {
				t.Fatalf("%s as it is shipped: %v", file, err)
			}
			return
		}
	}
	t.Fatalf("no ConfigMap holds %s", file)
}
