package kubectl

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	discoveryfake "k8s.io/client-go/discovery/fake"
	"k8s.io/client-go/restmapper"
	clienttesting "k8s.io/client-go/testing"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/devices"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
)

// now is the time in all tests.
var now = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// TestTranscripts runs the files in testdata. "cluster" creates a cluster with the objects that follow, "forbid" forbids reading kinds, "remove" removes
// kinds, and "drover" runs the plugin with the arguments that follow. "file NAME" writes a file, and the file POD.PORT has the metrics of a pod.
// After an intended change, rewrite the files with -rewrite and check the difference.
func TestTranscripts(t *testing.T) {
	t.Setenv("KUBECONFIG", t.TempDir()+"/none")
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		c := &testCluster{refuses: map[string]error{}}
		enter := sync.OnceFunc(func() { t.Chdir(t.TempDir()) }) // after the transcript has been opened
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			switch d.Cmd {
			case "file":
				enter()
				if err := os.WriteFile(d.CmdArgs[0].Key, []byte(d.Input), 0o600); err != nil {
					t.Fatal(err)
				}
				return ""
			case "cluster":
				objects := c.decode(t, d.Input)
				c.Reader = readerOf(t, objects)
				return fmt.Sprintf("%d objects", len(objects))
			case "forbid":
				for _, kind := range strings.Fields(d.Input) {
					c.forbid(kind)
				}
				return ""
			case "remove":
				for _, kind := range strings.Fields(d.Input) {
					c.refuses[kind] = &meta.NoKindMatchError{GroupKind: schema.GroupKind{Kind: kind}}
				}
				return ""
			case "drover":
				return c.run(strings.Fields(d.Input)...)
			}
			d.Fatalf(t, "unknown directive %q", d.Cmd)
			return ""
		})
	})
}

func readerOf(t *testing.T, objects []client.Object) client.Reader {
	t.Helper()
	typeOf := func(event client.Object) []string { return []string{event.(*corev1.Event).Type} }
	nodeOf := func(pod client.Object) []string { return []string{pod.(*corev1.Pod).Spec.NodeName} }
	nameOf := func(request client.Object) []string { return []string{request.GetName()} }
	return fake.NewClientBuilder().WithScheme(scheme(t)).WithObjects(objects...).WithIndex(&corev1.Event{}, "type", typeOf).
		WithIndex(&corev1.Pod{}, "spec.nodeName", nodeOf).WithIndex(&fleetv1alpha1.CapacityRequest{}, "metadata.name", nameOf).Build()
}

func scheme(t *testing.T) *runtime.Scheme {
	t.Helper()
	s, err := newScheme()
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// testCluster is a cluster that returns errors for some kinds.
type testCluster struct {
	client.Reader
	refuses map[string]error
	// allowedIn has, by kind, a namespace in which refuses does not apply.
	allowedIn map[string]string
}

func (c *testCluster) reader() (client.Reader, error)               { return c, nil }
func (c *testCluster) watch(context.Context) (client.Reader, error) { return c, nil }

// mapper is that of kubectl, for an API server with a few kinds.
func (c *testCluster) mapper() (meta.RESTMapper, error) {
	discovery := &discoveryfake.FakeDiscovery{Fake: &clienttesting.Fake{}}
	serve := func(groupVersion, kind string, short ...string) {
		resource := metav1.APIResource{Name: strings.ToLower(kind) + "s", Kind: kind, ShortNames: short, Namespaced: true}
		discovery.Resources = append(discovery.Resources, &metav1.APIResourceList{GroupVersion: groupVersion, APIResources: []metav1.APIResource{resource}})
	}
	serve("apps/v1", "Deployment", "deploy")
	serve("batch/v1", "Job")
	serve("batch.volcano.sh/v1alpha1", "Job", "vcjob")
	serve("cert-manager.io/v1", "CertificateRequest", "cr")
	serve("kueue.x-k8s.io/v1beta2", "Workload", "kwl")
	serve("leaderworkerset.x-k8s.io/v1", "LeaderWorkerSet", "lws")
	groups, err := restmapper.GetAPIGroupResources(discovery)
	slices.SortFunc(groups, func(a, b *restmapper.APIGroupResources) int { return strings.Compare(a.Group.Name, b.Group.Name) })
	return restmapper.NewShortcutExpander(restmapper.NewDiscoveryRESTMapper(groups), discovery, nil), err
}

func (c *testCluster) metrics(_ context.Context, pod *corev1.Pod, port int32) (io.ReadCloser, error) {
	return os.Open(fmt.Sprintf("%s.%d", pod.Name, port))
}

func (c *testCluster) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	kind := kindOf(list).Elem().Name()
	if u, is := list.(*unstructured.UnstructuredList); is {
		kind = strings.TrimSuffix(u.GetKind(), "List")
	}
	var options client.ListOptions
	options.ApplyOptions(opts)
	allowed := options.Namespace != "" && options.Namespace == c.allowedIn[kind]
	if err := c.refuses[kind]; err != nil && !allowed {
		return err
	}
	return c.Reader.List(ctx, list, opts...)
}

// run returns the output of the plugin, or its error. The answer of why has to be the same in a large cluster, of which it reads only parts.
func (c *testCluster) run(args ...string) string {
	out := runIn(c, args...)
	if len(args) == 0 || args[0] != "why" {
		return out
	}
	if inLarge := runIn(&largeCluster{testCluster: c}, args...); namespaceNote.ReplaceAllString(inLarge, "") != out {
		return "the answer differs in a large cluster:\n" + strings.ToUpper(out+inLarge) // in capitals, so that no test finds what it wants
	}
	return out
}

var namespaceNote = regexp.MustCompile(`\. Pods of other namespaces may be missing from these numbers`)

func runIn(c cluster, args ...string) string {
	cmd := newCommand(genericclioptions.NewConfigFlags(true), c, clocktesting.NewFakePassiveClock(now))
	var out bytes.Buffer
	cmd.SetOut(&out)
	cmd.SetErr(&bytes.Buffer{})
	cmd.SetArgs(args)
	if err := cmd.ExecuteContext(context.Background()); err != nil {
		return "error: " + err.Error()
	}
	return out.String()
}

var (
	copies = regexp.MustCompile(`^copies: (\d+)\n`)
	index  = regexp.MustCompile(`\{i(%\d+)?\}`)
)

// decode reads objects in YAML. The field "copies" creates several: {i} is the number of the copy, and {i%3} this number modulo 3.
//
// The name of a pod's CapacityRequest, and the id of its need, are hashes. decode sets an empty name. Events and the plans of UpcomingNodes have the
// name of the pod instead, which decode replaces.
func (c *testCluster) decode(t *testing.T, text string) (objects []client.Object) {
	t.Helper()
	decoder := serializer.NewCodecFactory(scheme(t)).UniversalDeserializer()
	names := map[string]string{}
	needs := map[string]string{}
	for _, document := range strings.Split(text, "\n---\n") {
		n := 1
		if m := copies.FindStringSubmatch(document); m != nil {
			n, _ = strconv.Atoi(m[1])
		}
		for i := range n {
			numbered := index.ReplaceAllStringFunc(document, func(s string) string {
				if modulo := index.FindStringSubmatch(s)[1]; modulo != "" {
					n, _ := strconv.Atoi(modulo[1:])
					return strconv.Itoa(i % n)
				}
				return strconv.Itoa(i)
			})
			object, _, err := decoder.Decode([]byte(numbered), nil, nil)
			if runtime.IsNotRegisteredError(err) {
				object, _, err = decoder.Decode([]byte(numbered), nil, &unstructured.Unstructured{})
			}
			if err != nil {
				t.Fatalf("%v in\n%s", err, numbered)
			}
			switch o := object.(type) {
			case *fleetv1alpha1.CapacityRequest:
				if o.Name == "" {
					pod := o.OwnerReferences[0]
					o.Name = demand.Name(pod.Name, pod.UID)
					profile, _ := podneeds.ProfileOf(o)
					names[pod.Name] = o.Name
					needs[pod.Name] = profile.ID()
				}
			case *fleetv1alpha1.UpcomingNode:
				plan := map[string]int32{}
				for pod, n := range o.Spec.Plan {
					if name, learns := strings.CutPrefix(pod, devices.LearnPrefix); learns {
						plan[devices.LearnPrefix+needs[name]] = n
					} else {
						plan[needs[pod]] = n
					}
				}
				o.Spec.Plan = plan
			case *corev1.Event:
				if o.InvolvedObject.Kind == "CapacityRequest" {
					o.InvolvedObject.Name = names[o.InvolvedObject.Name]
				}
			}
			objects = append(objects, object.(client.Object))
		}
	}
	return objects
}

// TestDocumentedOutput checks that the output on the plugin's pages is in the transcripts.
func TestDocumentedOutput(t *testing.T) {
	var pages strings.Builder
	for _, path := range []string{"../../docs/estimate.md", "../../docs/troubleshooting.md"} {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		pages.Write(text)
	}
	var transcripts strings.Builder
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		transcripts.Write(text)
	})
	shown := regexp.MustCompile("(?s)```text\n\\$ kubectl drover ([^\n]+)\n(.+?)\n```").FindAllStringSubmatch(pages.String(), -1)
	if len(shown) != 7 {
		t.Errorf("the pages show the output of %d commands, want 7", len(shown))
	}
	for _, s := range shown {
		if !strings.Contains(transcripts.String(), s[2]) {
			t.Errorf("the output of %s differs from the transcripts", s[1])
		}
	}
}
