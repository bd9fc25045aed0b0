package kueuemanager_test

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	"github.com/go-logr/logr"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/kueuemanager"
	"github.com/drover-sh/drover/internal/harness/polling"
)

// Kueue starts outside of a cluster, admits a Job, and starts again after Stop.
func TestKueueRuns(t *testing.T) {
	if testing.Short() {
		t.Skip("-short: needs an API server")
	}
	ctrl.SetLogger(logr.Discard())
	dir := t.TempDir()
	cp, err := controlplane.Start(t.Context(), controlplane.Options{Dir: filepath.Join(dir, "cp")})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := cp.Stop(); err != nil {
			t.Error(err)
		}
	})
	for _, round := range []string{"first", "second"} {
		m, err := kueuemanager.Start(t.Context(), cp, kueuemanager.Options{Dir: filepath.Join(dir, "kueue")})
		if err != nil {
			t.Fatalf("%s start: %v", round, err)
		}
		t.Cleanup(func() { _ = m.Stop() })
		admitsAJob(t, cp, round)
		if err := m.Stop(); err != nil {
			t.Fatal(err)
		}
	}
	if err := kueuemanager.Uninstall(t.Context(), cp); err != nil {
		t.Fatal(err)
	}
	c, err := client.New(cp.Config(), client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	crd := &unstructured.Unstructured{}
	crd.SetAPIVersion("apiextensions.k8s.io/v1")
	crd.SetKind("CustomResourceDefinition")
	if err := c.Get(t.Context(), client.ObjectKey{Name: "clusterqueues.kueue.x-k8s.io"}, crd); err != nil {
		t.Fatal(err)
	}
	if conversion, _, _ := unstructured.NestedMap(crd.Object, "spec", "conversion"); len(conversion) != 1 || conversion["strategy"] != "None" {
		t.Errorf("without Kueue, objects are converted by %v", conversion)
	}
}

func admitsAJob(t *testing.T, cp *controlplane.ControlPlane, name string) {
	t.Helper()
	c, err := client.New(cp.Config(), client.Options{Scheme: kueuemanager.Scheme()})
	if err != nil {
		t.Fatal(err)
	}
	pod := corev1.PodTemplateSpec{Spec: corev1.PodSpec{
		RestartPolicy: corev1.RestartPolicyNever,
		Containers: []corev1.Container{{
			Name: "c", Image: "i",
			Resources: corev1.ResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("1")}},
		}},
	}}
	for _, obj := range []client.Object{
		&kueue.ResourceFlavor{ObjectMeta: metav1.ObjectMeta{Name: name}},
		&kueue.ClusterQueue{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: kueue.ClusterQueueSpec{
			NamespaceSelector: &metav1.LabelSelector{},
			ResourceGroups: []kueue.ResourceGroup{{
				CoveredResources: []corev1.ResourceName{"cpu"},
				Flavors: []kueue.FlavorQuotas{{Name: kueue.ResourceFlavorReference(name), Resources: []kueue.ResourceQuota{
					{Name: "cpu", NominalQuota: resource.MustParse("10")},
				}}},
			}},
		}},
		&kueue.LocalQueue{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name}, Spec: kueue.LocalQueueSpec{
			ClusterQueue: kueue.ClusterQueueReference(name),
		}},
		&batchv1.Job{
			ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name, Labels: map[string]string{"kueue.x-k8s.io/queue-name": name}},
			Spec:       batchv1.JobSpec{Suspend: ptr.To(true), Template: pod},
		},
	} {
		if err := c.Create(t.Context(), obj); err != nil {
			t.Fatal(err)
		}
	}
	poller := polling.Poller{Interval: 50 * time.Millisecond, Timeout: time.Minute}
	poller.Until(t, "Kueue admits Job "+name, func(ctx context.Context) error {
		var job batchv1.Job
		if err := c.Get(ctx, client.ObjectKey{Namespace: "default", Name: name}, &job); err != nil {
			return polling.Abort(err)
		}
		return polling.Expect(!*job.Spec.Suspend, "it is suspended")
	})
}
