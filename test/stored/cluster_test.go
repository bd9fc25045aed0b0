package stored

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/client-go/kubernetes"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/polling"
)

const chart = "../../manifests/chart"

// cluster is an API server in which each release has stored its objects, in a namespace with its name. Then it got today's CRDs.
type cluster struct {
	client.Client
	config    *rest.Config
	clientset kubernetes.Interface
	// stored are the objects as the API server returned them with the CRDs of their release.
	stored []*unstructured.Unstructured
}

func TestAnUpgradedCluster(t *testing.T) {
	c := upgraded(t)
	t.Run("objects keep every value", c.objectsKeepEveryValue)
	t.Run("the coordinator labels the same objects", c.coordinatorLabelsTheSameObjects)
	t.Run("an edit does not change the policy of a group unnoticed", c.editsKeepThePolicy)
	t.Run("nodes remain machines", c.nodesRemainMachines)
	t.Run("the policies allow to drain and delete these nodes", c.policiesAcceptTheNodes)
}

func upgraded(t *testing.T) *cluster {
	if testing.Short() {
		t.Skip("-short: needs an API server")
	}
	plane, err := controlplane.Start(t.Context(), controlplane.Options{Dir: t.TempDir()})
	must(t, err)
	t.Cleanup(func() { must(t, plane.Stop()) })
	scheme := runtime.NewScheme()
	must(t, errors.Join(clientgoscheme.AddToScheme(scheme), apiextensionsv1.AddToScheme(scheme), fleetv1alpha1.AddToScheme(scheme),
		lbv1alpha1.AddToScheme(scheme)))
	c := &cluster{config: plane.Config()}
	c.config.QPS = -1
	c.Client, err = client.New(c.config, client.Options{Scheme: scheme, FieldValidation: metav1.FieldValidationStrict})
	must(t, err)
	c.clientset, err = kubernetes.NewForConfig(c.config)
	must(t, err)
	for _, release := range releases {
		c.installCRDs(t, filepath.Join("testdata", release, "crd"), release)
		must(t, c.Create(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: release}}))
		for _, o := range manifestsOf(t, release) {
			status := o.Object["status"]
			eventually(t, func() error { return c.Create(t.Context(), o) }) // discovery may not have the kind yet
			if status != nil {
				o.Object["status"] = status
				must(t, c.Status().Update(t.Context(), o))
			}
			c.stored = append(c.stored, o)
		}
	}
	c.installCRDs(t, filepath.Join(chart, "crd"), "today")
	return c
}

// installCRDs returns when the API server uses the CRDs. It sees that by an additional column.
func (c *cluster) installCRDs(t *testing.T, dir, column string) {
	files, err := filepath.Glob(filepath.Join(dir, "*.yaml"))
	must(t, err)
	var paths []string
	for _, file := range files {
		data, err := os.ReadFile(file)
		must(t, err)
		var crd apiextensionsv1.CustomResourceDefinition
		must(t, yaml.Unmarshal(data, &crd))
		version := &crd.Spec.Versions[0]
		version.AdditionalPrinterColumns = append(version.AdditionalPrinterColumns,
			apiextensionsv1.CustomResourceColumnDefinition{Name: column, Type: "string", JSONPath: ".kind"})
		data, err = json.Marshal(&crd)
		must(t, err)
		must(t, c.Patch(t.Context(), &crd, client.RawPatch("application/apply-patch+yaml", data), client.FieldOwner("test")))
		paths = append(paths, "/apis/"+crd.Spec.Group+"/"+version.Name+"/"+crd.Spec.Names.Plural)
	}
	for _, path := range paths {
		eventually(t, func() error {
			table, err := c.clientset.Discovery().RESTClient().Get().AbsPath(path).
				SetHeader("Accept", "application/json;as=Table;v=v1;g=meta.k8s.io").DoRaw(t.Context())
			if err == nil && !strings.Contains(string(table), `{"name":"`+column+`","type"`) {
				return errors.New(path + " has the previous definition")
			}
			return err
		})
	}
}

func objectsIn(t *testing.T, file string) (objects []*unstructured.Unstructured) {
	t.Helper()
	f, err := os.Open(file)
	must(t, err)
	defer f.Close()
	for decoder := utilyaml.NewYAMLOrJSONDecoder(f, 4096); ; {
		o := &unstructured.Unstructured{}
		err := decoder.Decode(o)
		if errors.Is(err, io.EOF) {
			return objects
		}
		must(t, err)
		if len(o.Object) > 0 {
			objects = append(objects, o)
		}
	}
}

// manifestsOf returns the objects of a release as a user has written them.
func manifestsOf(t *testing.T, release string) []*unstructured.Unstructured {
	objects := objectsIn(t, filepath.Join("testdata", release, "objects.yaml"))
	for _, o := range objects {
		o.SetNamespace(release)
	}
	return objects
}

func eventually(t *testing.T, check func() error) {
	t.Helper()
	poller := polling.Poller{Interval: 50 * time.Millisecond, Timeout: time.Minute}
	poller.Until(t, "the check passes", func(context.Context) error { return check() })
}

// emptyObject returns today's type for an object. StateObject has no Go type.
func (c *cluster) emptyObject(t *testing.T, stored *unstructured.Unstructured) client.Object {
	if stored.GetKind() == "StateObject" {
		return stored.NewEmptyInstance().(client.Object)
	}
	typed, err := c.Scheme().New(stored.GroupVersionKind())
	must(t, err)
	return typed.(client.Object)
}

// A program reads each object into today's type, and writes it back.
func (c *cluster) objectsKeepEveryValue(t *testing.T) {
	kinds := map[string]bool{}
	for _, stored := range c.stored {
		kinds[stored.GetKind()] = true
		o := c.emptyObject(t, stored)
		must(t, c.Get(t.Context(), client.ObjectKeyFromObject(stored), o))
		o.SetAnnotations(map[string]string{"example.com/written": "again"})
		must(t, c.Update(t.Context(), o))
		if stored.Object["status"] != nil {
			must(t, c.Status().Update(t.Context(), o))
		}
		content := stored.DeepCopy().Object
		if stored.GetKind() == "CapacityCheckConfig" {
			// The check now goes on without the autoscaler, so this field is gone. Its objects have to load, with all other values.
			unstructured.RemoveNestedField(content, "spec", "onStale")
		}
		for _, field := range []string{"apiVersion", "kind", "metadata"} {
			delete(content, field)
		}
		if diff := lost(t, content, o); len(diff) > 0 {
			t.Errorf("%s %s: %v", stored.GetKind(), client.ObjectKeyFromObject(stored), diff)
		}
	}
	for _, release := range releases {
		files, err := filepath.Glob(filepath.Join("testdata", release, "crd", "*.yaml"))
		must(t, err)
		for _, file := range files {
			if kind, _, _ := unstructured.NestedString(objectsIn(t, file)[0].Object, "spec", "names", "kind"); !kinds[kind] {
				t.Errorf("%s: there is no object of kind %s", release, kind)
			}
		}
	}
}
