package admission_test

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/config"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/kueuemanager"
	"github.com/drover-sh/drover/internal/harness/polling"
	"github.com/drover-sh/drover/kueue/admission"
)

func TestTermsBelowASecondAreRefused(t *testing.T) {
	for field, opts := range map[string]admission.Options{
		"ProvisionTimeout": {ProvisionTimeout: -time.Minute},
		"BookingTTL":       {BookingTTL: time.Millisecond},
	} {
		if _, err := admission.SetupWithManager(nil, opts); err == nil || !strings.Contains(err.Error(), field) {
			t.Errorf("the error for %s is %v", field, err)
		}
	}
}

func TestTheControllerServesTheCheckAndACRDThatIsInstalledLater(t *testing.T) {
	cluster := startCluster(t)
	installCRDs(t, cluster, "sigs.k8s.io/kueue", "config/components/crd/bases")
	mgr := startManager(t, cluster)
	create := func(objects ...client.Object) {
		t.Helper()
		for _, o := range objects {
			if err := mgr.GetClient().Create(t.Context(), o); err != nil {
				t.Fatal(err)
			}
		}
	}
	untilTrue := func(o client.Object, conditions *[]metav1.Condition, kind string) {
		t.Helper()
		poller := polling.Poller{Interval: 100 * time.Millisecond, Timeout: 2 * time.Minute}
		poller.Until(t, o.GetName()+" to be "+kind, func(ctx context.Context) error {
			if err := mgr.GetAPIReader().Get(ctx, client.ObjectKeyFromObject(o), o); err != nil {
				return err
			}
			return polling.Expect(apimeta.IsStatusConditionTrue(*conditions, kind), fmt.Sprint(*conditions))
		})
	}

	// The check is Active only if it finds a fresh AvailableCapacity in the default namespace.
	check := &kueue.AdmissionCheck{ObjectMeta: metav1.ObjectMeta{Name: "check"}, Spec: kueue.AdmissionCheckSpec{ControllerName: admission.ControllerName}}
	offering := builders.AvailableCapacity("h100", 1).Resources("cpu", "1").Obj()
	offering.UID = ""
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: fleetv1alpha1.SystemNamespace}}
	if err := mgr.GetClient().Create(t.Context(), namespace); client.IgnoreAlreadyExists(err) != nil {
		t.Fatal(err)
	}
	create(check, offering)
	offering.Status.ObservedTime = new(metav1.Now())
	if err := mgr.GetClient().Status().Update(t.Context(), offering); err != nil {
		t.Fatal(err)
	}
	untilTrue(check, &check.Status.Conditions, kueue.AdmissionCheckActive)

	installCRDs(t, cluster, "k8s.io/autoscaler/cluster-autoscaler/apis", "config/crd")
	// Only the watch of ProvisioningRequests can start the pass for the first one.
	template := &corev1.PodTemplate{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: "train"}}
	template.Template.Spec = builders.Pod("", "").Requests("cpu", "1").Obj().Spec
	request := &autoscalingv1.ProvisioningRequest{ObjectMeta: template.ObjectMeta, Spec: autoscalingv1.ProvisioningRequestSpec{
		ProvisioningClassName: admission.ProvisioningClassName,
		PodSets:               []autoscalingv1.PodSet{{Count: 1, PodTemplateRef: autoscalingv1.Reference{Name: template.Name}}},
	}}
	create(template, request)
	untilTrue(request, &request.Status.Conditions, autoscalingv1.Accepted)
}

// startCluster starts a control plane that has only Drover's CRDs.
func startCluster(t *testing.T) *controlplane.ControlPlane {
	t.Helper()
	if testing.Short() {
		t.Skip("-short: needs an API server")
	}
	cluster, err := controlplane.Start(t.Context(), controlplane.Options{
		Dir: t.TempDir(), CRDPaths: []string{filepath.Join("..", "..", "manifests", "chart", "crd")},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := cluster.Stop(); err != nil {
			t.Error(err)
		}
	})
	return cluster
}

func installCRDs(t *testing.T, cluster *controlplane.ControlPlane, module, dir string) {
	t.Helper()
	root, err := controlplane.ModuleDir("", module)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := envtest.InstallCRDs(cluster.Config(), envtest.CRDInstallOptions{Paths: []string{filepath.Join(root, dir)}}); err != nil {
		t.Fatal(err)
	}
}

// startManager runs a manager with the controller until the test ends.
func startManager(t *testing.T, cluster *controlplane.ControlPlane) ctrl.Manager {
	t.Helper()
	ctrl.SetLogger(logr.Discard())
	ctrlmetrics.Registry = prometheus.NewRegistry()
	scheme := kueuemanager.Scheme()
	if err := fleetv1alpha1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	mgr, err := ctrl.NewManager(cluster.Config(), ctrl.Options{
		Scheme: scheme, Metrics: metricsserver.Options{BindAddress: "0"}, Controller: config.Controller{SkipNameValidation: new(true)},
	})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := admission.SetupWithManager(mgr, admission.Options{}); err != nil {
		t.Fatal(err)
	}
	stopped := make(chan error, 1)
	go func() { stopped <- mgr.Start(t.Context()) }()
	t.Cleanup(func() {
		if err := <-stopped; err != nil {
			t.Error(err)
		}
	})
	return mgr
}
