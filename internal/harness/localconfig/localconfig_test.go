package localconfig

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestSetKeepsTheOtherFields(t *testing.T) {
	p := &Program{Config: map[string]any{"clientConnection": map[string]any{"qps": 500}}}
	for field, value := range map[string]any{"clientConnection.kubeconfig": "file", "kueue.dispatcher.enabled": true} {
		if err := p.Set(field, value); err != nil {
			t.Fatal(err)
		}
	}
	want := map[string]any{
		"clientConnection": map[string]any{"qps": 500, "kubeconfig": "file"},
		"kueue":            map[string]any{"dispatcher": map[string]any{"enabled": true}},
	}
	if diff := cmp.Diff(want, p.Config); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if err := p.Set("clientConnection.qps.limit", 1); err == nil || !strings.Contains(err.Error(), "qps is 500") {
		t.Errorf("a field inside a number gives %v, want an error with the number's field and value", err)
	}
}
