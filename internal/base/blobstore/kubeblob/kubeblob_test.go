package kubeblob

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"gocloud.dev/blob"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	"github.com/drover-sh/drover/internal/base/blobstore"
	"github.com/drover-sh/drover/internal/harness/controlplane"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// large returns content that cannot be compressed, and needs two parts.
func large(seed byte) []byte {
	data := make([]byte, 2*pieceSize+1)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(data)
	return data
}

// process is a client of a bucket.
type process struct {
	*blobstore.Bucket
	objects *objects
	// before is called before each request, if it is set. Its error is that of the request.
	before func(*http.Request) error
	next   http.RoundTripper
}

func (p *process) RoundTrip(r *http.Request) (*http.Response, error) {
	if p.before != nil {
		if err := p.before(r); err != nil {
			return nil, err
		}
	}
	return p.next.RoundTrip(r)
}

// opens returns a new process with the bucket of a test.
type opens func() *process

func open(t *testing.T, config *rest.Config, name string) *process {
	t.Helper()
	p := &process{}
	config = rest.CopyConfig(config)
	config.Wrap(func(next http.RoundTripper) http.RoundTripper {
		p.next = next
		return p
	})
	var err error
	p.objects, err = newObjects(config, corev1.NamespaceDefault, name)
	must(t, err)
	p.Bucket = blobstore.New(blob.NewBucket(bucket{p.objects}))
	return p
}

func (p *process) want(t *testing.T, key string, want []byte) {
	t.Helper()
	got, exists, err := p.Read(t.Context(), key)
	if err != nil || !exists || !bytes.Equal(got, want) {
		t.Errorf("%s: exists: %v, with %d bytes and the error %v; want other content of %d bytes", key, exists, len(got), err, len(want))
	}
}

func (p *process) wantParts(t *testing.T, when string, want int) {
	t.Helper()
	parts, err := p.objects.list(t.Context(), labels.Set{labelPart: p.objects.bucket})
	if err != nil || len(parts) != want {
		t.Errorf("%s: %d parts (%v), want %d", when, len(parts), err, want)
	}
}

func (p *process) keys(t *testing.T, prefix string, page int) (keys []string) {
	t.Helper()
	for key, err := range p.List(t.Context(), prefix, page) {
		must(t, err)
		keys = append(keys, key)
	}
	return keys
}

// The cases share one API server, and each has its own bucket.
func TestInAnAPIServer(t *testing.T) {
	if testing.Short() {
		t.Skip("-short: needs an API server")
	}
	plane, err := controlplane.Start(t.Context(), controlplane.Options{Dir: t.TempDir()})
	must(t, err)
	t.Cleanup(func() { must(t, plane.Stop()) })
	t.Run("a missing CRD is no missing object", func(t *testing.T) { testMissingCRD(t, plane.Kubeconfig()) })
	_, err = envtest.InstallCRDs(plane.Config(), envtest.CRDInstallOptions{ErrorIfPathMissing: true, MaxTime: time.Minute,
		Paths: []string{"../../../../manifests/chart/crd/state.drover.sh_stateobjects.yaml"}})
	must(t, err)
	for bucket, test := range map[string]func(*testing.T, opens){
		"objects-of-any-size":             testSizes,
		"lists":                           testLists,
		"one-creation-wins":               testConcurrentCreations,
		"a-replacement-during-a-read":     testReplacementDuringRead,
		"a-crash-at-any-request":          testCrashes,
		"a-damaged-object-is-not-missing": testDamage,
		"fixture":                         testFixture,
	} {
		t.Run(bucket, func(t *testing.T) { test(t, func() *process { return open(t, plane.Config(), bucket) }) })
	}
}

func testMissingCRD(t *testing.T, kubeconfig string) {
	b, err := blobstore.Open(t.Context(), "kubernetes://default/state?kubeconfig="+kubeconfig)
	must(t, err)
	_, _, read := b.Read(t.Context(), "key")
	_, exists := b.Exists(t.Context(), "key")
	errs := map[string]error{"Read": read, "Exists": exists, "Delete": b.Delete(t.Context(), "key"),
		"Write": b.Write(t.Context(), "key", nil), "Create": b.Create(t.Context(), "key", nil), "List": nil}
	for _, err := range b.List(t.Context(), "", 0) {
		errs["List"] = err
	}
	for call, err := range errs {
		if !strings.Contains(fmt.Sprint(err), "lacks the CustomResourceDefinition stateobjects.state.drover.sh") {
			t.Errorf("%s returns the error %v", call, err)
		}
	}
}

func testSizes(t *testing.T, open opens) {
	p := open()
	for _, c := range []struct {
		name  string
		data  []byte
		parts int
	}{
		{"empty", nil, 0},
		{"large", large(1), 2},
		{"large again", large(2), 2},
		{"small after compression", bytes.Repeat([]byte(`{"state":"Active"},`), 250_000), 0},
		{"large at last", large(3), 2},
	} {
		must(t, p.Write(t.Context(), "key", c.data))
		open().want(t, "key", c.data)
		p.wantParts(t, c.name, c.parts)
	}
	for range 2 {
		must(t, p.Delete(t.Context(), "key"))
	}
	p.wantParts(t, "deleted", 0)
	if exists, err := p.Exists(t.Context(), "key"); exists || err != nil {
		t.Errorf("after its deletion it exists: %v, %v", exists, err)
	}
}

func testLists(t *testing.T, open opens) {
	p := open()
	all := []string{"a", "a/B %2F_", "a/b/c/d/1", "a/b/c/e/1", "a/b/x", "ab/1"}
	for _, key := range slices.Backward(all) {
		must(t, p.Create(t.Context(), key, nil))
	}
	must(t, p.Write(t.Context(), "a", large(1)))
	p.before = func(r *http.Request) error {
		if !strings.Contains(r.Header.Get("Accept"), "as=PartialObjectMetadataList") {
			return errors.New("the request is for the content")
		}
		return nil
	}
	for prefix, want := range map[string][]string{"": all, "a/": all[1:5], "a/b/": all[2:5], "a/b/c/d/": all[2:3], "b/": nil} {
		for _, page := range []int{0, 2} {
			if diff := cmp.Diff(want, p.keys(t, prefix, page)); diff != "" {
				t.Errorf("prefix %q, first page %d (-want +got):\n%s", prefix, page, diff)
			}
		}
	}
}

func testConcurrentCreations(t *testing.T, open opens) {
	errs := make([]error, 3)
	var running sync.WaitGroup
	for i := range errs {
		p := open()
		running.Go(func() { errs[i] = p.Create(t.Context(), "key", large(byte(i))) })
	}
	running.Wait()
	winner := slices.Index(errs, nil)
	for i, err := range errs {
		if i != winner && !errors.Is(err, blobstore.ErrExists) {
			t.Fatalf("got the errors %v, want one success", errs)
		}
	}
	p := open()
	p.want(t, "key", large(byte(winner)))
	p.wantParts(t, "after the creations", 2)
}

func testReplacementDuringRead(t *testing.T, open opens) {
	reader := open()
	writer := open()
	must(t, writer.Write(t.Context(), "key", large(1)))
	requests := 0
	reader.before = func(*http.Request) error {
		requests++
		if requests == 3 { // between the parts
			return writer.Write(t.Context(), "key", large(2))
		}
		return nil
	}
	reader.want(t, "key", large(2))
}

// After a crash the key has its old or its new content. A sweep deletes the other parts once they are old, and no earlier.
func testCrashes(t *testing.T, open opens) {
	survivor := open()
	old := large(1)
	next := large(2)
	leaks := 0
	for allowed, complete := 0, false; !complete; allowed++ {
		must(t, survivor.Write(t.Context(), "key", old))
		crashing := open()
		requests := 0
		crashing.before = func(*http.Request) error {
			requests++
			if requests > allowed {
				return errors.New("the process has ended")
			}
			return nil
		}
		want := next
		if crashing.Write(t.Context(), "key", next) != nil {
			want = old
		}
		complete = requests <= allowed
		parts, err := survivor.objects.list(t.Context(), labels.Set{labelPart: survivor.objects.bucket})
		must(t, err)
		leaks += len(parts) - 2
		when := fmt.Sprintf("after %d requests", allowed)
		must(t, open().Write(t.Context(), "other", nil))
		survivor.wantParts(t, when+" and a sweep at once", len(parts))
		open().objects.sweepIfDue(t.Context(), time.Now().Add(sweepAge))
		survivor.wantParts(t, when+" and a later sweep", 2)
		survivor.want(t, "key", want)
	}
	if leaks == 0 {
		t.Error("no crash has left a part")
	}
}

func testDamage(t *testing.T, open opens) {
	p := open()
	name := headName(p.objects.bucket, "key")
	patch := func(text string) func(context.Context) error {
		return func(ctx context.Context) error {
			_, err := p.objects.whole.Patch(ctx, name, types.MergePatchType, []byte(text), metav1.PatchOptions{})
			return err
		}
	}
	for want, damage := range map[string]func(context.Context) error{
		"version: 2: must be 1": patch(`{"version":2}`),
		"data: gzip":            patch(`{"data":"YW5vdGhlciB0ZXh0IGhlcmU="}`),
		"data: unexpected EOF":  patch(`{"metadata":{"annotations":{"state.drover.sh/parts":"1"}}}`),
		"lacks one of its parts": func(ctx context.Context) error {
			return p.objects.metadata.DeleteCollection(ctx, metav1.DeleteOptions{}, metav1.ListOptions{LabelSelector: labelPart + "=" + p.objects.bucket})
		},
	} {
		must(t, p.Write(t.Context(), "key", large(1)))
		must(t, damage(t.Context()))
		if _, _, err := p.Read(t.Context(), "key"); !strings.Contains(fmt.Sprint(err), want) || !errors.As(err, new(blobstore.DamagedError)) {
			t.Errorf("got the error %v, want a DamagedError with %q", err, want)
		}
	}
}

const (
	fixtureKey     = "v1/machines/east/000000000007.json"
	fixtureContent = `{"version":1,"cluster":"east"}`
)

// fixture returns a head and its part. Do not edit these files: users have such objects.
func fixture(t *testing.T, version int) []unstructured.Unstructured {
	t.Helper()
	data, err := os.ReadFile(fmt.Sprintf("testdata/version-%d.json", version))
	must(t, err)
	var list unstructured.UnstructuredList
	must(t, list.UnmarshalJSON(data))
	return list.Items
}

func testFixture(t *testing.T, open opens) {
	p := open()
	for _, o := range fixture(t, 1) {
		_, err := p.objects.create(t.Context(), &o)
		must(t, err)
	}
	p.objects.sweepIfDue(t.Context(), time.Now().Add(sweepAge))
	p.want(t, fixtureKey, []byte(fixtureContent))
	if keys := p.keys(t, "v1/machines/east/", 0); !slices.Equal(keys, []string{fixtureKey}) {
		t.Errorf("the list has %v", keys)
	}
}

func TestAChangeOfTheStoredFormNeedsANewVersion(t *testing.T) {
	head, parts, err := encode("fixture", fixtureKey, "write", large(1)[:pieceSize+1])
	must(t, err)
	var got []unstructured.Unstructured
	for _, o := range append(parts, head) {
		got = append(got, *o)
	}
	want := fixture(t, formVersion)
	for _, o := range slices.Concat(got, want) {
		o.Object["data"] = "" // the fixture's pieces are short
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("raise formVersion, and add a fixture (-stored +written):\n%s", diff)
	}
}

func TestErrorsNameWhatIsWrongInAURL(t *testing.T) {
	for address, want := range map[string]string{
		"kubernetes://system":                      "must be kubernetes://<namespace>/<name>",
		"kubernetes:///state":                      "must be kubernetes://<namespace>/<name>",
		"kubernetes://system/a/b":                  "must be kubernetes://<namespace>/<name>",
		"kubernetes://system/a?region=1":           `parameter "region"`,
		"kubernetes://system/a?kubeconfig=missing": `parameter kubeconfig: "missing"`,
	} {
		if _, err := blobstore.Open(t.Context(), address); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got the error %v, want one with %q", address, err, want)
		}
	}
}
