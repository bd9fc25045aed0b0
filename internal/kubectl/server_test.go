package kubectl

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/harness/controlplane"
)

// screen stores the output, and calls seen with all of it after each write.
type screen struct {
	mu   sync.Mutex
	text bytes.Buffer
	seen func(text string)
}

func (s *screen) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n, err := s.text.Write(p)
	s.seen(s.text.String())
	return n, err
}

func TestMetricsAreReadThroughThePodProxy(t *testing.T) {
	t.Setenv("KUBECONFIG", t.TempDir()+"/none")
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, r.Method+" "+r.URL.Path) }))
	defer api.Close()
	flags := genericclioptions.NewConfigFlags(true)
	flags.APIServer = &api.URL
	body, err := (&server{flags}).metrics(t.Context(), &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "ops", Name: "karpenter-0"}}, 8000)
	if err != nil {
		t.Fatal(err)
	}
	defer body.Close()
	const want = "GET /api/v1/namespaces/ops/pods/karpenter-0:8000/proxy/metrics"
	if got, _ := io.ReadAll(body); string(got) != want {
		t.Errorf("the request is %s, want %s", got, want)
	}
}

// TestReadOnlyUser runs the plugin as a user who may only read nodes, pods, events and Drover's kinds. At first, Drover's kinds do not exist.
func TestReadOnlyUser(t *testing.T) {
	if testing.Short() {
		t.Skip("-short: needs an API server")
	}
	cp, err := controlplane.Start(t.Context(), controlplane.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := cp.Stop(); err != nil {
			t.Error(err)
		}
	}()
	admin, err := client.New(cp.Config(), client.Options{Scheme: scheme(t)})
	if err != nil {
		t.Fatal(err)
	}
	name := metav1.ObjectMeta{Name: "reader"}
	read := []string{"get", "list", "watch"}
	for _, object := range []client.Object{
		&rbacv1.ClusterRole{ObjectMeta: name, Rules: []rbacv1.PolicyRule{
			{APIGroups: []string{""}, Resources: []string{"nodes", "pods", "events"}, Verbs: read},
			{APIGroups: []string{"fleet.lucy.sh"}, Resources: []string{"*"}, Verbs: read},
		}},
		&rbacv1.ClusterRoleBinding{ObjectMeta: name, RoleRef: rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: name.Name},
			Subjects: []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: rbacv1.UserKind, Name: "jo"}}},
		&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "fleet-system"}},
		builders.Node("n").InstanceType("m5.xlarge").ProviderID("aws:///i").Obj(),
	} {
		if err := admin.Create(t.Context(), object); err != nil {
			t.Fatal(err)
		}
	}
	kubeconfig, err := cp.KubeconfigForUser("jo")
	if err != nil {
		t.Fatal(err)
	}
	run := func(ctx context.Context, seen func(string), args ...string) (string, error) {
		out := &screen{seen: seen}
		cmd := Command()
		cmd.SetOut(out)
		cmd.SetArgs(append(args, "--kubeconfig", kubeconfig))
		err := cmd.ExecuteContext(ctx)
		return out.text.String(), err
	}
	ignore := func(string) {}

	out, err := run(t.Context(), ignore, "plan")
	if err != nil || !strings.Contains(out, "m5.xlarge") || !strings.Contains(out, "You may not read DaemonSets, ") {
		t.Errorf("plan: %v\n%s\nwant the node, and that DaemonSets cannot be read", err, out)
	}
	if out, err = run(t.Context(), ignore, "status"); err == nil || !strings.Contains(err.Error(), "not installed") {
		t.Errorf("status without Drover's kinds: error %v, want that it is not installed\n%s", err, out)
	}

	crds := envtest.CRDInstallOptions{Paths: []string{filepath.Join("..", "..", "manifests", "chart", "crd")}, ErrorIfPathMissing: true}
	if _, err := envtest.InstallCRDs(cp.Config(), crds); err != nil {
		t.Fatal(err)
	}
	// The manager's recorder writes events in this form.
	request := builders.CapacityRequest("default", "warm").Requests("cpu", "8").Obj()
	request.UID = ""
	for _, object := range []client.Object{request, &eventsv1.Event{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "short"},
		Regarding: corev1.ObjectReference{Kind: "CapacityRequest", Namespace: "default", Name: "warm"}, Reason: "CapacityShort", Action: "Plan",
		Type: corev1.EventTypeWarning, Note: "no stock left", EventTime: metav1.NowMicro(), ReportingController: "drover-rollup",
		ReportingInstance: "m"}} {
		if err := admin.Create(t.Context(), object); err != nil {
			t.Fatal(err)
		}
	}
	if out, err = run(t.Context(), ignore, "status"); err != nil || !strings.Contains(out, "default/warm  no stock left") {
		t.Errorf("status: %v\n%s\nwant the shortfall in the event", err, out)
	}
	// The test creates an offering after the first output, and stops when it is in the output.
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	create := sync.OnceFunc(func() {
		if err := admin.Create(ctx, builders.AvailableCapacity("gpu", 7).Resources("cpu", "8").Obj()); err != nil {
			t.Error(err)
			cancel()
		}
	})
	out, err = run(ctx, func(text string) {
		if strings.Contains(text, "Offerings: none") {
			create()
		}
		if strings.Contains(text, "gpu ") {
			cancel()
		}
	}, "status", "--watch")
	if err != nil || !strings.Contains(out, "gpu ") || !strings.Contains(out, "default/warm  no stock left") {
		t.Errorf("status --watch: %v\n%s\nwant the shortfall and the offering gpu", err, out)
	}
}
