package buffers

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"k8s.io/client-go/discovery"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
)

func TestOnlyAKindThatMayBeServedIsUnreadable(t *testing.T) {
	const (
		ok        = http.StatusOK
		notFound  = http.StatusNotFound
		forbidden = http.StatusForbidden
		broken    = http.StatusInternalServerError
		timeout   = http.StatusGatewayTimeout
	)
	type step struct {
		list, watch, discovery int
		// resource is the one that the discovery lists.
		resource   string
		unreadable bool
	}
	const quotas = "capacityquotas"
	for name, steps := range map[string][]step{
		"not served":                          {{notFound, notFound, broken, "", false}},
		"not served, and forbidden":           {{forbidden, forbidden, notFound, "", false}},
		"only buffers are served":             {{forbidden, forbidden, ok, "capacitybuffers", false}},
		"not served, and then an outage":      {{notFound, notFound, notFound, "", false}, {timeout, timeout, timeout, "", false}},
		"only the discovery fails":            {{ok, ok, broken, "", false}},
		"forbidden":                           {{forbidden, forbidden, ok, quotas, true}},
		"the conversion fails":                {{broken, broken, ok, quotas, true}},
		"only the watch is forbidden":         {{ok, forbidden, ok, quotas, true}, {ok, ok, ok, quotas, false}},
		"installed later, and no watch":       {{notFound, notFound, notFound, "", false}, {ok, broken, broken, "", true}},
		"nothing is known":                    {{timeout, timeout, broken, "", true}},
		"installed later, and forbidden":      {{forbidden, forbidden, notFound, "", false}, {forbidden, forbidden, ok, quotas, true}},
		"read, then an outage, then read":     {{ok, ok, ok, quotas, false}, {timeout, timeout, timeout, "", true}, {ok, ok, ok, quotas, false}},
		"forbidden, and then the CRD is gone": {{forbidden, forbidden, ok, quotas, true}, {forbidden, forbidden, notFound, "", false}},
	} {
		t.Run(name, func(t *testing.T) {
			var current atomic.Pointer[step]
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				s := current.Load()
				code := s.discovery
				body := fmt.Sprintf(`{"kind":"APIResourceList","apiVersion":"v1","resources":[{"name":%q}]}`, s.resource)
				if strings.HasSuffix(r.URL.Path, quotas) {
					code = s.list
					body = `{"kind":"CapacityQuotaList","apiVersion":"autoscaling.x-k8s.io/v1beta1","items":[]}`
				}
				if r.URL.Query().Has("watch") {
					code = s.watch
					body = `{"type":"ERROR","object":{"kind":"Status","apiVersion":"v1","reason":"Expired","code":410}}`
				}
				w.Header().Set("Content-Type", "application/json")
				w.WriteHeader(code)
				if code == ok {
					fmt.Fprint(w, body)
				}
			}))
			defer server.Close()
			config := &rest.Config{Host: server.URL}
			cache := newQuotaCache(dynamic.NewForConfigOrDie(config), discovery.NewDiscoveryClientForConfigOrDie(config).RESTClient(), func() {})
			for i := range steps {
				current.Store(&steps[i])
				cache.listAndWatch(t.Context())
				if _, err := cache.read(); (err != nil) != steps[i].unreadable {
					t.Errorf("step %d: got the error %v, want one: %t", i, err, steps[i].unreadable)
				}
			}
		})
	}
}
