package integration

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	resourcev1 "k8s.io/api/resource/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// unusedButNeeded are permissions that no story uses, with the reason why the role has them. The keys are those of right.String.
var unusedButNeeded = map[string]string{
	"drover-autoscaler: patch nodes":                        "taints the simulated nodes of an earlier release; the tests of package kwok do that",
	"drover-manager: get rollouts.argoproj.io":              "reads maxSurge before it releases the pod of a Rollout; the tests of package rollup do that",
	"drover-manager: get rollouts/scale.argoproj.io":        "the same, if the pod has a PodDisruptionBudget",
	"drover-coordinator: create leases.coordination.k8s.io": "the coordinator creates a Lease again that a user has deleted",
	"drover-coordinator-webhook: create mutatingwebhookconfigurations.admissionregistration.k8s.io named drover-watchgroup": "needed for the apply " +
		"that creates it, which is a patch in the audit log",
	"parentchild-controller: update parents/finalizers.parentchild.drover.sh": "needed with OwnerReferencesPermissionEnforcement " +
		"to create a Child that blocks the deletion of its Parent; not in the audit log",
}

// usedByChance are permissions that a story may use or not, depending on timing, with the reason why the role has them.
var usedByChance = map[string]string{
	"drover-manager: get podgroups.scheduling.volcano.sh":                "reads an object that the watch does not have",
	"drover-manager: get queues.scheduling.volcano.sh":                   "reads an object that the watch does not have",
	"drover-manager: get podgroups.scheduling.run.ai":                    "reads an object that the watch does not have",
	"drover-manager: get topologies.kai.scheduler":                       "reads an object that the watch does not have",
	"drover-manager-kueue: get jobsets.jobset.x-k8s.io":                  "reads the stages of a JobSet, if TestKueueKinds runs before",
	"drover-manager: get clusterqueues.kueue.x-k8s.io":                   "reads the queue before it releases a pod of Kueue, if TestKueueServicesMove runs before",
	"drover-scheduler: update capacityrequests.fleet.lucy.sh":            "updates the request when the pod has changed",
	"drover-manager: update capacityrequests.fleet.lucy.sh":              "updates the request when the pod has changed",
	"drover-manager: patch upcomingnodes.fleet.lucy.sh in fleet-system":  "updates the plan of a machine",
	"drover-manager: patch pods/status":                                  "nominates a pod if others could take its room",
	"drover-manager: patch events.events.k8s.io":                         "increases the count of a repeated event",
	"drover-manager: patch events in fleet-system":                       "increases the count of a repeated event",
	"drover-manager-kueue: patch events.events.k8s.io":                   "increases the count of a repeated event",
	"drover-watchgroup-member: get virtualnodeslices.loadbalance.k8s.io": "reads the VirtualNodeSlice again after a conflict",
	"drover-watchgroup-member: list leases.coordination.k8s.io":          "reads up to which version the members have handled events",
	"parentchild-controller: get parents.parentchild.drover.sh":          "checks whether a Parent that is not in the cache is deleted",
	"drover-coordinator: patch events.events.k8s.io":                     "increases the count of a repeated event",
	"drover-coordinator: patch events in fleet-system":                   "increases the count of a repeated event",
}

// TestRBAC runs a story that uses all functions, and compares the audit log with the roles: each permission was used. That no
// request was rejected is checked for the fleet of every test.
func TestRBAC(t *testing.T) {
	playEverything(t)
	used := usedRights(t)
	objects := build(t, "default", withKWOK)
	for _, name := range []string{"drover-scheduler", "drover-manager", "drover-autoscaler"} {
		t.Run(name, func(t *testing.T) {
			expectUsed(t, name, used[name], grantedTo(t, name, kindOf[rbacv1.ClusterRole](t, objects, "ClusterRole"),
				kindOf[rbacv1.Role](t, objects, "Role")))
		})
	}
}

// expectUsed fails the test if a role has permissions that the ServiceAccount did not use.
func expectUsed(t *testing.T, role string, used, granted []right) {
	t.Helper()
	if len(granted) == 0 {
		t.Fatal("no permissions: does the role have another name?")
	}
	for _, fault := range faultsOf(role, used, granted) {
		t.Error(fault)
	}
	if t.Failed() {
		var lines []string
		for _, u := range used {
			lines = append(lines, u.String())
		}
		slices.Sort(lines)
		t.Logf("it did use:\n  %s", strings.Join(lines, "\n  "))
	}
}

// faultsOf returns the unused permissions of a role, and the unnecessary entries of the exceptions.
func faultsOf(role string, used, granted []right) (faults []string) {
	for _, g := range granted {
		key := role + ": " + g.String()
		_, excused := unusedButNeeded[key]
		if g.verb == "list" {
			// Informers need the permission to list only if the API server cannot stream the initial state. They always watch.
			g.verb = "watch"
			_, excused = unusedButNeeded[role+": "+g.String()]
		}
		uses := slices.DeleteFunc(slices.Clone(used), func(u right) bool { return !g.covers(u) })
		elsewhere := slices.ContainsFunc(uses, func(u right) bool { return u.namespace != system })
		if g.namespace == "" && !elsewhere && !slices.ContainsFunc(uses, func(u right) bool { return !narrower(granted, u) }) {
			uses = nil // a Role in a namespace is enough
		}
		switch {
		case usedByChance[key] != "":
		case len(uses) == 0 && !excused:
			faults = append(faults, fmt.Sprintf("nothing uses %q", g))
		case len(uses) > 0 && excused:
			faults = append(faults, fmt.Sprintf("%q is used: it needs no excuse any more", key))
		case len(uses) > 0 && g.namespace == "" && !elsewhere:
			faults = append(faults, fmt.Sprintf("%q is used in %s only: a Role there is enough", g, system))
		}
	}
	return faults
}

// Each kind of unused permission is found.
func TestUnusedPermissionsAreFound(t *testing.T) {
	allow := func(verb, namespace string) right { return right{verb: verb, resource: "pods", namespace: namespace} }
	named := func(name string) right { return right{verb: "get", resource: "pods", namespace: system, name: name} }
	nodes := right{verb: "get", resource: "nodes"}
	other := right{verb: "get", group: "a", resource: "pods"}
	pods := allow("get", "")
	for name, test := range map[string]struct {
		used, granted []right
		want          string // part of the error; "": no error
	}{
		"no fault":                             {[]right{allow("get", "x")}, []right{pods}, ""},
		"an unused verb":                       {[]right{allow("get", "x")}, []right{pods, allow("delete", "")}, `"delete pods"`},
		"another resource":                     {[]right{nodes}, []right{nodes, pods}, `"get pods"`},
		"another API group":                    {[]right{other}, []right{pods}, `"get pods"`},
		"a subresource":                        {[]right{allow("get", "x")}, []right{pods, {verb: "get", resource: "pods/status"}}, "pods/status"},
		"a ClusterRole, used in one namespace": {[]right{allow("get", system)}, []right{pods}, "a Role there is enough"},
		"a Role in this namespace":             {[]right{allow("get", system)}, []right{allow("get", system)}, ""},
		"a Role, and an unused ClusterRole":    {[]right{allow("get", system)}, []right{allow("get", system), pods}, `nothing uses "get pods"`},
		"the wrong namespace":                  {[]right{allow("get", "x")}, []right{allow("get", system)}, "in " + system},
		"another name":                         {[]right{named("drover-a")}, []right{named("drover-b")}, "drover-b"},
		"a list beside a watch":                {[]right{allow("watch", "x")}, []right{allow("list", ""), allow("watch", "")}, ""},
		"a list without a watch":               {[]right{allow("list", "x")}, []right{allow("list", "")}, `"watch pods"`},
	} {
		t.Run(name, func(t *testing.T) {
			faults := faultsOf("role", test.used, test.granted)
			if (test.want == "" && len(faults) == 0) || (test.want != "" && len(faults) == 1 && strings.Contains(faults[0], test.want)) {
				return
			}
			t.Errorf("faults %q, want one with %q", faults, test.want)
		})
	}
	const needless = "drover-coordinator: create leases.coordination.k8s.io"
	lease := right{verb: "create", group: "coordination.k8s.io", resource: "leases", namespace: "x"}
	everywhere := lease
	everywhere.namespace = ""
	faults := faultsOf("drover-coordinator", []right{lease}, []right{everywhere})
	if len(faults) != 1 || !strings.Contains(faults[0], needless) {
		t.Errorf("got %q, want the unnecessary exception %q", faults, needless)
	}
}

// narrower reports whether a permission for one namespace is enough for the use.
func narrower(granted []right, use right) bool {
	return slices.ContainsFunc(granted, func(g right) bool { return g.namespace != "" && g.covers(use) })
}

// Only drover-certificates reads Secrets. No role has wildcards or can change roles.
func TestRBACRolesAreNarrow(t *testing.T) {
	objects := build(t, "kueue", withKWOK) // the default installation with Kueue
	rules := map[string][]rbacv1.PolicyRule{}
	for _, r := range kindOf[rbacv1.ClusterRole](t, objects, "ClusterRole") {
		rules[r.Name] = append(rules[r.Name], r.Rules...)
	}
	for _, r := range kindOf[rbacv1.Role](t, objects, "Role") {
		rules[r.Name] = append(rules[r.Name], r.Rules...)
	}
	for name, list := range rules {
		for _, rule := range list {
			if name == "drover-certificates" && slices.Equal(rule.Resources, []string{"secrets"}) {
				continue // it reads the Secrets that it writes
			}
			all := slices.Concat(rule.Verbs, rule.Resources, rule.APIGroups)
			for _, forbidden := range []string{"*", "secrets", "impersonate", "escalate", "bind", "rbac.authorization.k8s.io"} {
				if slices.Contains(all, forbidden) {
					t.Errorf("%s holds %q: %v", name, forbidden, rule)
				}
			}
		}
	}
}

// right is a permission: a verb for a resource, in all namespaces or one, for all names or one.
type right struct {
	verb, group, resource, namespace, name string
}

func (r right) String() string {
	s := r.verb + " " + r.resource
	if r.group != "" {
		s += "." + r.group
	}
	if r.name != "" {
		s += " named " + r.name
	}
	if r.namespace != "" {
		s += " in " + r.namespace
	}
	return s
}

// covers reports whether the permission allows the use.
func (r right) covers(use right) bool {
	return r.verb == use.verb && r.group == use.group && r.resource == use.resource &&
		(r.namespace == "" || r.namespace == use.namespace) && (r.name == "" || r.name == use.name)
}

// grantedTo returns the permissions of the roles with that name.
func grantedTo(t *testing.T, name string, clusterRoles []rbacv1.ClusterRole, roles []rbacv1.Role) []right {
	t.Helper()
	var granted []right
	expand := func(namespace string, rules []rbacv1.PolicyRule) {
		for _, rule := range rules {
			if len(rule.NonResourceURLs) > 0 {
				t.Errorf("%s: a URL that is no resource, %v", name, rule.NonResourceURLs)
			}
			names := rule.ResourceNames
			if len(names) == 0 {
				names = []string{""}
			}
			for _, group := range rule.APIGroups {
				for _, resource := range rule.Resources {
					for _, verb := range rule.Verbs {
						for _, object := range names {
							granted = append(granted, right{verb, group, resource, namespace, object})
						}
					}
				}
			}
		}
	}
	for _, r := range clusterRoles {
		if r.Name == name {
			expand("", r.Rules)
		}
	}
	for _, r := range roles {
		if r.Name == name || strings.HasPrefix(r.Name, name+":") {
			expand(r.Namespace, r.Rules)
		}
	}
	return granted
}

var scraper struct {
	sync.Once
	token string
	err   error
}

// scraperToken returns the token of a ServiceAccount that can only read metrics.
func scraperToken(t *testing.T) string {
	t.Helper()
	scraper.Do(func() {
		ctx, cancel := cleanupContext()
		defer cancel()
		account := &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "scraper"}}
		binding := &rbacv1.ClusterRoleBinding{
			ObjectMeta: metav1.ObjectMeta{Name: "scraper"},
			RoleRef: rbacv1.RoleRef{
				APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: "drover-metrics-reader",
			},
			Subjects: []rbacv1.Subject{{Kind: "ServiceAccount", Namespace: "default", Name: "scraper"}},
		}
		scraper.err = errors.Join(env.client.Create(ctx, account), env.client.Create(ctx, binding))
		if scraper.err != nil {
			return
		}
		request := &authenticationv1.TokenRequest{}
		scraper.err = env.client.SubResource("token").Create(ctx, account, request)
		scraper.token = request.Status.Token
		scraper.err = errors.Join(scraper.err, awaitScraper(ctx))
	})
	if scraper.err != nil {
		t.Fatal(scraper.err)
	}
	return scraper.token
}

// awaitScraper waits until the role is in force. Programs cache a rejection for half a minute, so do not call them before.
func awaitScraper(ctx context.Context) error {
	state, allowed := poll(ctx, func(ctx context.Context) (bool, string) {
		review := &authorizationv1.SubjectAccessReview{Spec: authorizationv1.SubjectAccessReviewSpec{
			User:                  "system:serviceaccount:default:scraper",
			NonResourceAttributes: &authorizationv1.NonResourceAttributes{Path: "/metrics", Verb: "get"},
		}}
		err := env.client.Create(ctx, review)
		return err == nil && review.Status.Allowed, fmt.Sprint(err, review.Status)
	})
	if !allowed {
		return fmt.Errorf("the scraper cannot read metrics: %s", state)
	}
	return nil
}

// playEverything uses all functions of the programs once: requests by the plugin and the back-stop, a pod that no node could
// help, launches, a drain with an eviction, and metrics.
func playEverything(t *testing.T) {
	f := startFleet(t, fleetOptions{autoscaler: func(c *configv1alpha1.AutoscalerConfiguration) {
		c.Policy.SurveyPeriod = &metav1.Duration{Duration: 2 * time.Second} // only to save time
	}})
	ns := namespace(t, "everything")
	dead := provisioned("of-an-ended-machine")
	dead.Labels[fleetv1alpha1.LabelMachine] = dead.Name
	dead.Labels[fleetv1alpha1.LabelProvisioned] = "" // otherwise the simulated provider would list it
	created(t, dead)
	eventually(t, "the manager deletes the Node of a machine that does not exist", func(ctx context.Context) (bool, string) {
		err := env.client.Get(ctx, client.ObjectKeyFromObject(dead), dead)
		return apierrors.IsNotFound(err), fmt.Sprint(err, dead.Status.Conditions)
	})

	trainer := job(t, ns, "trainer", 2, requests("nvidia.com/gpu", "8"), tolerateGPU)
	waitRunning(t, ns, "trainer", 2) // from zero: the back-stop
	more := job(t, ns, "more", 2, requests("cpu", "12"))
	waitRunning(t, ns, "more", 2) // the plugin
	hopeless := pod(t, ns, "hopeless", requests("cpu", "1"), func(s *corev1.PodSpec) {
		s.NodeSelector = map[string]string{"planet": "mars"}
	})
	eventually(t, "the pod that no node could help has its event", func(ctx context.Context) (bool, string) {
		found := warnings(ctx, hopeless)
		return len(found) > 0, fmt.Sprint(found)
	})
	waitForClaims(t, ns)
	for _, name := range []string{"manager", "scheduler"} {
		if _, _, err := f.metric(t.Context(), name, scraperToken(t), "go_goroutines"); err != nil {
			t.Errorf("%s rejects the scraper: %v", name, err)
		}
		if _, _, err := f.metric(t.Context(), name, "", "go_goroutines"); err == nil {
			t.Errorf("%s shows its metrics without a token", name)
		}
	}
	remove(t, hopeless)
	meetOwnRequest(t, f, ns)
	remove(t, trainer)

	// Two only replicas run on two nodes. One node is enough for them, so one of them is evicted.
	left := replicas(t, ns, "left", 1, requests("cpu", "3"))
	right := replicas(t, ns, "right", 1, requests("cpu", "3"))
	if hosts := hostsOf(slices.Concat(waitRunning(t, ns, "left", 1), waitRunning(t, ns, "right", 1))); len(hosts) != 2 {
		t.Fatalf("the small pods are on %v, want two nodes", hosts)
	}
	remove(t, more)
	waitNodes(t, 1)
	waitRunning(t, ns, "left", 1)
	waitRunning(t, ns, "right", 1)
	remove(t, left)
	remove(t, right)
	waitQuiet(t)

	// When an offering is removed, its AvailableCapacity is deleted.
	f.setOfferings(t, defaultOfferings[:strings.Index(defaultOfferings, "- name: gpu-8")])
	eventually(t, "the AvailableCapacity of the offering is deleted", func(ctx context.Context) (bool, string) {
		var hints fleetv1alpha1.AvailableCapacityList
		failure := list(ctx, &hints)
		return failure == "" && len(hints.Items) == 1, fmt.Sprint(len(hints.Items), failure)
	})
	headroomStory(t, f)
}

// meetOwnRequest restarts the scheduler, which then finds the request of the previous one.
func meetOwnRequest(t *testing.T, f *fleet, ns string) {
	t.Helper()
	f.setOfferings(t, strings.NewReplacer("stock: 52", "stock: 0", "stock: 64", "stock: 0").Replace(defaultOfferings))
	waitAvailable(t, "gpu-8", 0)
	waiting := job(t, ns, "waiting", 1, requests("nvidia.com/gpu", "8"), tolerateGPU)
	eventually(t, "the pod has a request", func(ctx context.Context) (bool, string) {
		var all fleetv1alpha1.CapacityRequestList
		failure := list(ctx, &all, client.InNamespace(ns))
		asked := slices.ContainsFunc(all.Items, func(r fleetv1alpha1.CapacityRequest) bool {
			return strings.HasPrefix(r.Name, "cr-waiting-")
		})
		return asked, fmt.Sprint(len(all.Items), failure)
	})
	f.kill("scheduler")
	token := scraperToken(t)
	eventually(t, "the new scheduler finds the request", func(ctx context.Context) (bool, string) {
		n, _, err := f.metric(ctx, "scheduler", token, `drover_demand_writes_total{result="existed",source="scheduler"}`)
		return n > 0, fmt.Sprint(n, err)
	})
	remove(t, waiting)
	f.setOfferings(t, defaultOfferings)
}

// waitForClaims creates pods with PersistentVolumeClaims, and waits until the manager has read the claims.
func waitForClaims(t *testing.T, ns string) {
	t.Helper()
	claim := func(name string) podOption {
		return func(s *corev1.PodSpec) {
			s.Volumes = append(s.Volumes, corev1.Volume{Name: name, VolumeSource: corev1.VolumeSource{
				PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: name},
			}})
		}
	}
	oneGig := corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}
	modes := []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}
	class := &storagev1.StorageClass{
		ObjectMeta: metav1.ObjectMeta{Name: "late"}, Provisioner: "kubernetes.io/no-provisioner",
		VolumeBindingMode: ptr.To(storagev1.VolumeBindingWaitForFirstConsumer),
	}
	// The volume is in a zone without nodes, so that its pod waits.
	volume := &corev1.PersistentVolume{
		ObjectMeta: metav1.ObjectMeta{Name: "far-away"},
		Spec: corev1.PersistentVolumeSpec{
			Capacity: oneGig, AccessModes: modes,
			PersistentVolumeSource: corev1.PersistentVolumeSource{
				CSI: &corev1.CSIPersistentVolumeSource{Driver: "none", VolumeHandle: "none"},
			},
			NodeAffinity: &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{
				NodeSelectorTerms: []corev1.NodeSelectorTerm{{MatchExpressions: []corev1.NodeSelectorRequirement{{
					Key: corev1.LabelTopologyZone, Operator: corev1.NodeSelectorOpIn, Values: []string{"zone-z"},
				}}}},
			}},
		},
	}
	create(t, class)
	create(t, volume)
	t.Cleanup(func() {
		ctx, cancel := cleanupContext()
		defer cancel()
		if err := errors.Join(env.client.Delete(ctx, class), env.client.Delete(ctx, volume)); err != nil {
			t.Error(err)
		}
	})
	for name, spec := range map[string]corev1.PersistentVolumeClaimSpec{
		"late":  {StorageClassName: ptr.To("late")},
		"bound": {StorageClassName: ptr.To(""), VolumeName: "far-away"},
	} {
		spec.AccessModes = modes
		spec.Resources.Requests = oneGig
		create(t, &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: name}, Spec: spec})
	}
	eventually(t, "the claim is bound", func(ctx context.Context) (bool, string) {
		c := &corev1.PersistentVolumeClaim{}
		err := env.client.Get(ctx, client.ObjectKey{Namespace: ns, Name: "bound"}, c)
		return c.Status.Phase == corev1.ClaimBound, fmt.Sprint(c.Status.Phase, err)
	})
	create(t, &resourcev1.ResourceClaim{
		ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "device"},
		Spec: resourcev1.ResourceClaimSpec{Devices: resourcev1.DeviceClaim{Requests: []resourcev1.DeviceRequest{{
			Name: "gpu", Exactly: &resourcev1.ExactDeviceRequest{DeviceClassName: "nowhere"},
		}}}},
	})
	waiting := []*corev1.Pod{
		pod(t, ns, "without-claim", claim("nowhere")),
		pod(t, ns, "with-late-claim", claim("late")),
		pod(t, ns, "with-bound-claim", claim("bound")),
		pod(t, ns, "with-device", func(s *corev1.PodSpec) {
			s.ResourceClaims = []corev1.PodResourceClaim{{Name: "gpu", ResourceClaimName: ptr.To("device")}}
		}),
	}
	for _, resource := range []string{
		"persistentvolumeclaims", "persistentvolumes", "storageclasses.storage.k8s.io", "resourceclaims.resource.k8s.io",
	} {
		eventually(t, "the manager watches "+resource, func(context.Context) (bool, string) {
			return slices.ContainsFunc(usedRights(t)["drover-manager"], func(r right) bool {
				return r.String() == "watch "+resource
			}), ""
		})
	}
	for _, p := range waiting {
		remove(t, p)
	}
}
