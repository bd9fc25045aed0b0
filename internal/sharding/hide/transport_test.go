package hide_test

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"

	"github.com/drover-sh/drover/internal/sharding/hide"
)

// controllers/sharded tests protobuf and watches with a real API server.
func TestOnlyTheLabelsOfObjectsAreRemoved(t *testing.T) {
	const labels = `"labels":{"loadbalance.k8s.io/vn":"1","loadbalance.k8s.io/vn-bucket":"1"}`
	unchanged := func(text string) [2]string { return [2]string{text, text} }
	for name, test := range map[string][2]string{
		"the last labels": {`{"metadata":{"name":"a",` + labels + `}}`, `{"metadata":{"name":"a"}}`},
		"other labels": {
			`{"metadata":{"labels":{"loadbalance.k8s.io/vn":"1","loadbalance.k8s.io/vn-2":"<b>"}}}`,
			`{"metadata":{"labels":{"loadbalance.k8s.io/vn-2":"<b>"}}}`,
		},
		"a list":         {`{"kind":"AppList","items":[{"metadata":{` + labels + `}},{}]}`, `{"kind":"AppList","items":[{"metadata":{}},{}]}`},
		"a large number": {`{"metadata":{` + labels + `},"spec":9007199254740993}`, `{"metadata":{},"spec":9007199254740993}`},
		"a pod template": unchanged(`{"metadata":{},"spec":{"template":{"metadata":{` + labels + `}}}}`),
		"a field items":  unchanged(`{"kind":"Basket","items":[{"metadata":{` + labels + `}}]}`),
		"a field object": unchanged(`{"kind":"Wrapper","object":{"metadata":{` + labels + `}}}`),
		"no object":      unchanged(`"loadbalance.k8s.io/vn"`),
	} {
		if got := fetch(t, "application/json", test[0]); !reflect.DeepEqual(decode(t, got), decode(t, test[1])) {
			t.Errorf("%s: got %s, want %s", name, got, test[1])
		}
	}
	for _, contentType := range []string{"text/plain", "application/json", "application/vnd.kubernetes.protobuf"} {
		text := "a log with\n" + labels + "\nand no end"
		if got := fetch(t, contentType, text); got != text {
			t.Errorf("%s: got %q, want %q", contentType, got, text)
		}
	}
}

func fetch(t *testing.T, contentType, body string) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", contentType)
		_, _ = io.WriteString(w, body)
	}))
	defer server.Close()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, server.URL, http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	response, err := hide.HTTPClient(server.Client()).Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = response.Body.Close() }()
	got, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(got)
}

func decode(t *testing.T, text string) (value any) {
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&value); err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return value
}
