package aws

import (
	"encoding/pem"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
)

// front is the network between an autoscaler and the API server of another cluster.
type front struct {
	server *httptest.Server
	down   atomic.Bool
}

// newFront passes calls on with their own tokens. An API server proxies to no pod on the loopback interface, so the front gets Karpenter's
// metrics itself once the API server has authorized the call. Like a Service, it asks each replica in turn.
func newFront(b *bench) *front {
	target, err := url.Parse(b.plane.Config().Host)
	b.check(err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.Transport, err = rest.TransportFor(rest.AnonymousClientConfig(b.plane.Config()))
	b.check(err)
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, err error) {
		http.Error(w, err.Error(), http.StatusBadGateway)
	}
	replicas := slices.Sorted(maps.Values(b.karpenter.Metrics))
	var turn atomic.Int32
	f := &front{}
	f.server = httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if f.down.Load() {
			panic(http.ErrAbortHandler)
		}
		if !strings.HasSuffix(r.URL.Path, "/proxy/metrics") {
			proxy.ServeHTTP(w, r)
			return
		}
		answer := httptest.NewRecorder()
		proxy.ServeHTTP(answer, r)
		if answer.Code != http.StatusNotFound {
			http.Error(w, answer.Body.String(), answer.Code)
			return
		}
		metrics, _ := get(replicas[int(turn.Add(1))%len(replicas)])
		w.Write([]byte(metrics))
	}))
	b.t.Cleanup(func() {
		f.cut()
		f.server.Close()
	})
	return f
}

func (f *front) cut() {
	f.down.Store(true)
	f.server.CloseClientConnections()
}

// kubeconfig returns the one that the guide makes, with the address of the front.
func (f *front) kubeconfig(b *bench) []byte {
	config, err := clientcmd.Load([]byte(b.must("hack/kubeconfig.sh")))
	b.check(err)
	cluster := config.Clusters["drover"]
	b.check(unless(cluster.Server == strings.TrimSuffix(b.plane.Config().Host, "/") && len(cluster.CertificateAuthorityData) > 0, "the kubeconfig has the server %q, or no CA", cluster.Server))
	cluster.Server = f.server.URL
	cluster.CertificateAuthorityData = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: f.server.Certificate().Raw})
	data, err := clientcmd.Write(*config)
	b.check(err)
	return data
}
