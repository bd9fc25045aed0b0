// Package apiserver is an API server for the benchmarks of schedulers and commands. It keeps its objects in memory, so a cluster with
// 50,000 pods is there in a second. To a client it costs what the real one costs: it speaks HTTP/2, TLS and protobuf, and has lists and watches.
//
// It has no authentication, admission, validation or defaults. It compresses nothing, and deletes only pods. Only lists have selectors, and
// each page of a list has the objects as they are then.
//
// Start reading at Start. store.go has the objects, and writes.go what a scheduler can change.
package apiserver

import (
	"cmp"
	"encoding/pem"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/tools/cache"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
)

// Server serves a Store on the loopback interface.
type Server struct {
	*Store
	resources map[schema.GroupVersionResource]*table
	http      *httptest.Server
}

// Start serves the built-in kinds of version v1, and the custom kinds. So alpha and beta APIs are off, as in a new cluster.
func Start(custom ...schema.GroupVersionKind) *Server {
	s := &Server{
		// The version 0 has a special meaning in requests.
		Store:     &Store{tables: map[schema.GroupVersionKind]*table{}, version: 1},
		resources: map[schema.GroupVersionResource]*table{},
	}
	kinds := slices.Clone(custom)
	for kind := range scheme.Scheme.AllKnownTypes() {
		if kind.Version == "v1" && scheme.Scheme.Recognizes(listKind(kind)) {
			kinds = append(kinds, kind)
		}
	}
	for _, kind := range kinds {
		resource, _ := meta.UnsafeGuessKindToResource(kind)
		t := &table{kind: kind, resource: resource, objects: map[string]Object{}, changed: make(chan struct{})}
		s.tables[kind] = t
		s.resources[resource] = t
	}
	s.http = httptest.NewUnstartedServer(s.routes())
	s.http.EnableHTTP2 = true
	s.http.StartTLS()
	return s
}

// Stop ends all watches, and stops the server.
func (s *Server) Stop() {
	s.http.Listener.Close() // or else a client could start its watch again
	s.http.CloseClientConnections()
	s.http.Close()
}

// Kubeconfig returns the configuration for clients.
func (s *Server) Kubeconfig() clientcmdapi.Config {
	const name = "memory"
	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.http.Certificate().Raw})
	return clientcmdapi.Config{
		Clusters:       map[string]*clientcmdapi.Cluster{name: {Server: s.http.URL, CertificateAuthorityData: authority}},
		Contexts:       map[string]*clientcmdapi.Context{name: {Cluster: name}},
		CurrentContext: name,
	}
}

func (s *Server) routes() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /api", serveCoreVersions)
	mux.HandleFunc("GET /apis", s.serveGroups)
	for _, prefix := range []string{"/api/{version}", "/apis/{group}/{version}"} {
		mux.HandleFunc("GET "+prefix, s.serveResources)
		for _, collection := range []string{prefix + "/{resource}", prefix + "/namespaces/{namespace}/{resource}"} {
			mux.Handle("GET "+collection, s.handler(s.listOrWatch))
			mux.Handle("POST "+collection, s.handler(s.serveCreate))
			mux.Handle("GET "+collection+"/{name}", s.handler(s.serveGet))
			mux.Handle("PUT "+collection+"/{name}", s.handler(s.serveReplace))
			mux.Handle("PATCH "+collection+"/{name}", s.handler(s.servePatch))
		}
	}
	const pod = "/api/{version}/namespaces/{namespace}/{resource}/{name}"
	mux.Handle("POST "+pod+"/binding", s.handler(forPods(s.bindPod)))
	mux.Handle("PATCH "+pod+"/status", s.handler(forPods(s.patchPodStatus)))
	mux.Handle("DELETE "+pod, s.handler(forPods(s.terminatePod)))
	return mux
}

// call is a request for a served resource.
type call struct {
	*http.Request
	response http.ResponseWriter
	table    *table
	// format is that of the response.
	format runtime.SerializerInfo
}

// handler finds the resource and the format of a request. If serve returns an error, the handler sends it as a Status.
func (s *Server) handler(serve func(*call) error) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		t := s.resources[groupVersionOf(r).WithResource(r.PathValue("resource"))]
		if t == nil {
			http.NotFound(w, r)
			return
		}
		mediaType := runtime.ContentTypeJSON
		if t.isBuiltIn() && strings.HasPrefix(r.Header.Get("Accept"), runtime.ContentTypeProtobuf) {
			mediaType = runtime.ContentTypeProtobuf
		}
		format, _ := runtime.SerializerInfoForMediaType(scheme.Codecs.SupportedMediaTypes(), mediaType)
		c := &call{Request: r, response: w, table: t, format: format}
		if err := serve(c); err != nil {
			c.fail(err)
		}
	})
}

func groupVersionOf(r *http.Request) schema.GroupVersion {
	return schema.GroupVersion{Group: r.PathValue("group"), Version: r.PathValue("version")}
}

func (c *call) key() string {
	return cache.NewObjectName(c.PathValue("namespace"), c.PathValue("name")).String()
}

func (c *call) answer(code int, object runtime.Object) {
	c.response.Header().Set("Content-Type", c.format.MediaType)
	c.response.WriteHeader(code)
	_ = c.format.Serializer.Encode(object, c.response) // a client that has gone needs no answer
}

func (c *call) answerStatus(status metav1.Status) {
	status.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "Status"}
	c.answer(int(status.Code), &status)
}

// fail blames the request for each error that has no status of its own.
func (c *call) fail(err error) {
	status, _ := errors.AsType[*apierrors.StatusError](err)
	c.answerStatus(cmp.Or(status, apierrors.NewBadRequest(err.Error())).Status())
}

func (t *table) isBuiltIn() bool { return scheme.Scheme.Recognizes(t.kind) }

// newObject returns an empty object of a kind, or of its list.
func newObject(kind schema.GroupVersionKind) runtime.Object {
	object, err := scheme.Scheme.New(kind)
	if err != nil {
		object = &unstructured.Unstructured{}
		if strings.HasSuffix(kind.Kind, "List") {
			object = &unstructured.UnstructuredList{}
		}
	}
	object.GetObjectKind().SetGroupVersionKind(kind)
	return object
}

func listKind(kind schema.GroupVersionKind) schema.GroupVersionKind {
	return kind.GroupVersion().WithKind(kind.Kind + "List")
}
