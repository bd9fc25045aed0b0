package kueuetest

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"
)

// server is a cluster at a URL.
type server string

func (s server) Config() *rest.Config { return &rest.Config{Host: string(s)} }
func (s server) Kubeconfig() string   { return "" }

// Tests of other packages run Kueue itself, through the functions that these call.
func TestDeprecatedFunctionsUseTheOptionsAndTheCluster(t *testing.T) {
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "the cluster refuses", http.StatusForbidden)
	}))
	defer api.Close()
	if _, err := Start(t.Context(), server(api.URL), Options{}); err == nil || !strings.Contains(err.Error(), "Options.Dir") {
		t.Errorf("Start without a directory: %v", err)
	}
	if err := Uninstall(t.Context(), server(api.URL)); err == nil || !strings.Contains(err.Error(), "the cluster refuses") {
		t.Errorf("Uninstall: %v, want the error of the cluster", err)
	}
	if !Scheme().Recognizes(schema.GroupVersionKind{Group: "kueue.x-k8s.io", Version: "v1beta2", Kind: "Workload"}) {
		t.Error("the scheme has no Workload")
	}
}
