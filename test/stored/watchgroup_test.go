package stored

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	resourcev1 "k8s.io/api/resource/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/config"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/watchgroup"
)

// Each group has its own resource, with an object that has the annotation, and one that has not.
func (c *cluster) coordinatorLabelsTheSameObjects(t *testing.T) {
	const plain, annotated = "plain", "annotated"
	service := &corev1.Service{Spec: corev1.ServiceSpec{ClusterIP: corev1.ClusterIPNone}}
	template := &corev1.PodTemplate{}
	template.Template.Spec.Containers = []corev1.Container{{Name: "any", Image: "any"}}
	template.Template.Labels = map[string]string{"app": "any"}
	controller := &corev1.ReplicationController{Spec: corev1.ReplicationControllerSpec{Replicas: new(int32(0)), Template: &template.Template}}
	ingress := &networkingv1.Ingress{Spec: networkingv1.IngressSpec{Rules: []networkingv1.IngressRule{{Host: "example.com"}}}}
	scaler := &autoscalingv2.HorizontalPodAutoscaler{Spec: autoscalingv2.HorizontalPodAutoscalerSpec{MaxReplicas: 1,
		ScaleTargetRef: autoscalingv2.CrossVersionObjectReference{APIVersion: "apps/v1", Kind: "Deployment", Name: "any"}}}
	pods := template.Template
	selector := &metav1.LabelSelector{MatchLabels: pods.Labels}
	deployment := &appsv1.Deployment{Spec: appsv1.DeploymentSpec{Replicas: new(int32(0)), Selector: selector, Template: pods}}
	statefulSet := &appsv1.StatefulSet{Spec: appsv1.StatefulSetSpec{Replicas: new(int32(0)), Selector: selector, Template: pods}}
	replicaSet := &appsv1.ReplicaSet{Spec: appsv1.ReplicaSetSpec{Replicas: new(int32(0)), Selector: selector, Template: pods}}
	daemonSet := &appsv1.DaemonSet{Spec: appsv1.DaemonSetSpec{Selector: selector, Template: pods}}
	job := &batchv1.Job{Spec: batchv1.JobSpec{Suspend: new(true), Template: *pods.DeepCopy()}}
	job.Spec.Template.Spec.RestartPolicy = corev1.RestartPolicyNever
	cronJob := &batchv1.CronJob{Spec: batchv1.CronJobSpec{Schedule: "@yearly", Suspend: new(true), JobTemplate: batchv1.JobTemplateSpec{Spec: job.Spec}}}
	claim := &corev1.PersistentVolumeClaim{Spec: corev1.PersistentVolumeClaimSpec{AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}}}
	claim.Spec.Resources.Requests = corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}
	tests := []struct {
		release, group string
		kind           client.Object
		labelled       []string
	}{
		{"b39c076", "default", &corev1.ConfigMap{}, []string{annotated}},
		{"b39c076", "annotated", &corev1.Secret{}, []string{annotated}},
		{"b39c076", "all", &corev1.ServiceAccount{}, []string{plain, annotated}},
		{"b39c076", "none", &corev1.LimitRange{}, nil},
		{"b39c076", "ranges", nil, nil},
		{"b39c076", "keys", nil, nil},
		{"afa68fa", "default", &corev1.ResourceQuota{}, []string{plain, annotated}},
		{"afa68fa", "annotated", &rbacv1.Role{}, []string{annotated}},
		{"afa68fa", "annotated", &networkingv1.NetworkPolicy{}, nil},
		{"afa68fa", "ranges", nil, nil},
		{"afa68fa", "keys", nil, nil},
		{"bd2cd162", "default", &policyv1.PodDisruptionBudget{}, []string{plain, annotated}},
		{"bd2cd162", "annotated", &rbacv1.RoleBinding{RoleRef: rbacv1.RoleRef{Kind: "Role", Name: "any"}}, []string{annotated}},
		{"bd2cd162", "annotated", &discoveryv1.EndpointSlice{AddressType: discoveryv1.AddressTypeIPv4}, nil},
		{"bd2cd162", "group-policy", &storagev1.CSIStorageCapacity{StorageClassName: "any"}, []string{annotated}},
		{"bd2cd162", "ranges", nil, nil},
		{"bd2cd162", "keys", nil, nil},
		{"cc418e07", "default", service, []string{plain, annotated}},
		{"cc418e07", "annotated", &resourcev1.ResourceClaim{}, []string{annotated}},
		{"cc418e07", "annotated", &resourcev1.ResourceClaimTemplate{}, nil},
		{"cc418e07", "group-policy", template, []string{annotated}},
		{"cc418e07", "ranges", nil, nil},
		{"cc418e07", "keys", nil, nil},
		{"b2a0407a", "default", &appsv1.ControllerRevision{Data: runtime.RawExtension{Raw: []byte("{}")}}, []string{plain, annotated}},
		{"b2a0407a", "annotated", ingress, []string{annotated}},
		{"b2a0407a", "annotated", scaler, nil},
		{"b2a0407a", "group-policy", controller, []string{annotated}},
		{"b2a0407a", "ranges", nil, nil},
		{"b2a0407a", "keys", nil, nil},
		{"fea20e46", "default", deployment, []string{plain, annotated}},
		{"fea20e46", "annotated", statefulSet, []string{annotated}},
		{"fea20e46", "annotated", replicaSet, nil},
		{"fea20e46", "group-policy", daemonSet, []string{annotated}},
		{"fea20e46", "ranges", nil, nil},
		{"fea20e46", "keys", nil, nil},
		{"e632f1fe", "default", job, []string{plain, annotated}},
		{"e632f1fe", "annotated", cronJob, []string{annotated}},
		{"e632f1fe", "annotated", claim, nil},
		{"e632f1fe", "group-policy", &coordinationv1.Lease{}, []string{annotated}},
		{"e632f1fe", "ranges", nil, nil},
		{"e632f1fe", "keys", nil, nil},
	}
	want := map[client.Object]bool{}
	for _, test := range tests {
		if test.kind == nil {
			continue
		}
		for name, annotations := range map[string]map[string]string{plain: nil, annotated: {sharding.AnnotationLoadBalanced: "true"}} {
			o := test.kind.DeepCopyObject().(client.Object)
			o.SetNamespace(test.release)
			o.SetName(name)
			o.SetAnnotations(annotations)
			must(t, c.Create(t.Context(), o))
			want[o] = slices.Contains(test.labelled, name)
		}
	}
	for _, test := range tests {
		// Objects are labelled only for a group with a member.
		member := &coordinationv1.Lease{
			ObjectMeta: metav1.ObjectMeta{Namespace: test.release, Name: lbv1alpha1.MemberName(test.group, "a"),
				Labels: map[string]string{lbv1alpha1.LabelWatchGroup: test.group}},
			Spec: coordinationv1.LeaseSpec{HolderIdentity: new("session"), LeaseDurationSeconds: new(int32(3600))},
		}
		must(t, client.IgnoreAlreadyExists(c.Create(t.Context(), member)))
	}
	c.startCoordinator(t)
	// When no object of any group waits for a label, the coordinator has seen all objects.
	for _, test := range tests {
		eventually(t, func() error {
			var g lbv1alpha1.WatchGroup
			must(t, c.Get(t.Context(), client.ObjectKey{Namespace: test.release, Name: test.group}, &g))
			if s := g.Status.Conditions; !meta.IsStatusConditionTrue(s, lbv1alpha1.ConditionAccepted) ||
				!meta.IsStatusConditionFalse(s, lbv1alpha1.ConditionUnlabelled) {
				return fmt.Errorf("group %s of %s: %+v", test.group, test.release, s)
			}
			return nil
		})
	}
	for o, labelled := range want {
		must(t, c.Get(t.Context(), client.ObjectKeyFromObject(o), o))
		if _, got := o.GetLabels()[sharding.LabelVirtualNode]; got != labelled {
			t.Errorf("%T %s: labelled is %t, want %t", o, client.ObjectKeyFromObject(o), got, labelled)
		}
	}
}

func (c *cluster) startCoordinator(t *testing.T) {
	ctrl.SetLogger(logr.Discard())
	mgr, err := ctrl.NewManager(c.config, ctrl.Options{Scheme: c.Scheme(), Cache: watchgroup.CacheOptions(),
		Metrics: metricsserver.Options{BindAddress: "0"}, Controller: config.Controller{SkipNameValidation: new(true)}})
	must(t, err)
	metrics, err := watchgroup.NewMetrics(prometheus.NewRegistry())
	must(t, err)
	must(t, watchgroup.SetupWithManager(mgr, watchgroup.Options{Coordinate: true, Backfill: true, QPS: 100, Burst: 100,
		AuditPeriod: time.Hour, Metrics: metrics}))
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error)
	go func() { ended <- mgr.Start(ctx) }()
	t.Cleanup(func() {
		stop()
		must(t, <-ended)
	})
}

func (c *cluster) editsKeepThePolicy(t *testing.T) {
	// edit changes a group in a dry run. It returns the policies of the group and its resources, or the error.
	edit := func(release, name string, write func(*unstructured.Unstructured) error) string {
		manifests := manifestsOf(t, release)
		o := manifests[slices.IndexFunc(manifests, func(o *unstructured.Unstructured) bool { return o.GetName() == name })]
		if err := write(o); err != nil {
			return err.Error()
		}
		var g lbv1alpha1.WatchGroup
		must(t, c.Scheme().Convert(o, &g, nil))
		policies := "policies"
		if g.Spec.OptIn == lbv1alpha1.OptInNone {
			return policies + " None."
		}
		for _, r := range g.Spec.WithDefaults().Resources {
			policies += " " + string(r.OptIn)
		}
		return policies + "."
	}
	patch := func(kind types.PatchType, opts ...client.PatchOption) func(*unstructured.Unstructured) error {
		return func(o *unstructured.Unstructured) error {
			data, err := json.Marshal(o)
			must(t, err)
			return c.Patch(t.Context(), o, client.RawPatch(kind, data), append(opts, client.DryRunAll)...)
		}
	}
	apply := patch(types.MergePatchType)
	serverSide := patch(types.ApplyPatchType, client.FieldOwner("kubectl"))
	replace := func(o *unstructured.Unstructured) error {
		current := o.DeepCopy()
		must(t, c.Get(t.Context(), client.ObjectKeyFromObject(o), current))
		o.SetResourceVersion(current.GetResourceVersion())
		return c.Update(t.Context(), o, client.DryRunAll)
	}
	spec := func(text string) func(*unstructured.Unstructured) error {
		return func(o *unstructured.Unstructured) error {
			return c.Patch(t.Context(), o, client.RawPatch(types.MergePatchType, []byte(`{"spec":`+text+`}`)), client.DryRunAll)
		}
	}
	const owned = `"resources":[{"resource":"configmaps"},{"resource":"pods","optIn":"Owned"}]`
	for _, test := range []struct {
		name, release, group string
		write                func(*unstructured.Unstructured) error
		want                 string
	}{
		{"apply", "b39c076", "default", apply, "policies Annotated."},
		{"server-side apply", "b39c076", "default", serverSide, "policies Annotated."},
		{"replace", "b39c076", "default", replace, "spec.optIn: Invalid value: without the stored value Annotated"},
		{"apply", "b39c076", "annotated", apply, "policies Annotated."},
		{"replace", "b39c076", "annotated", replace, "policies Annotated."},
		{"replace", "b39c076", "all", replace, "policies All."},
		{"replace", "b39c076", "none", replace, "policies None."},
		{"replace", "b39c076", "keys", replace, "policies."},
		{"replace", "b39c076", "ranges", replace, "policies All."},
		{"apply", "afa68fa", "default", apply, "policies All."},
		{"server-side apply", "afa68fa", "default", serverSide, "policies All."},
		{"replace", "afa68fa", "annotated", replace, "policies Annotated Owned."},
		{"apply", "bd2cd162", "default", apply, "policies All."},
		{"server-side apply", "bd2cd162", "default", serverSide, "policies All."},
		{"replace", "bd2cd162", "annotated", replace, "policies Annotated Owned."},
		{"replace", "bd2cd162", "group-policy", replace, "policies Annotated."},
		{"apply", "cc418e07", "default", apply, "policies All."},
		{"server-side apply", "cc418e07", "default", serverSide, "policies All."},
		{"replace", "cc418e07", "annotated", replace, "policies Annotated Owned."},
		{"replace", "cc418e07", "group-policy", replace, "policies Annotated."},
		{"apply", "b2a0407a", "default", apply, "policies All."},
		{"server-side apply", "b2a0407a", "default", serverSide, "policies All."},
		{"replace", "b2a0407a", "annotated", replace, "policies Annotated Owned."},
		{"replace", "b2a0407a", "group-policy", replace, "policies Annotated."},
		{"apply", "fea20e46", "default", apply, "policies All."},
		{"server-side apply", "fea20e46", "default", serverSide, "policies All."},
		{"replace", "fea20e46", "annotated", replace, "policies Annotated Owned."},
		{"replace", "fea20e46", "group-policy", replace, "policies Annotated."},
		{"apply", "e632f1fe", "default", apply, "policies All."},
		{"server-side apply", "e632f1fe", "default", serverSide, "policies All."},
		{"replace", "e632f1fe", "annotated", replace, "policies Annotated Owned."},
		{"replace", "e632f1fe", "group-policy", replace, "policies Annotated."},
		{"add a resource", "b39c076", "default", spec(`{"resources":[{"resource":"configmaps"},{"resource":"pods"}]}`), "policies Annotated Annotated."},
		{"select all", "b39c076", "default", spec(`{"optIn":"All"}`), "policies All."},
		{"repeat the policy", "b39c076", "default", spec(`{"resources":[{"resource":"configmaps","optIn":"Annotated"}]}`), "policies Annotated."},
		{"move to today's form", "b39c076", "default", spec(`{"optIn":null,` + owned + `}`), "policies All Owned."},
		{"mix the forms", "b39c076", "default", spec(`{` + owned + `}`), "spec.optIn: Invalid value: Annotated applies to all resources"},
		{"mix the forms", "b39c076", "none", spec(`{` + owned + `}`), "spec.optIn: Invalid value: None applies to all resources"},
		{"select by annotation", "b39c076", "ranges", spec(`{"optIn":"Annotated"}`), "spec.optIn: Invalid value: Annotated does not go with selector"},
		{"unknown policy", "b39c076", "default", spec(`{"optIn":"Owned"}`), `spec.optIn: Unsupported value: "Owned"`},
	} {
		if got := edit(test.release, test.group, test.write); !strings.Contains(got, test.want) {
			t.Errorf("%s, group %s of %s: got %q, want %q", test.name, test.group, test.release, got, test.want)
		}
	}
}
