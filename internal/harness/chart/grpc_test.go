package chart

import (
	"strings"
	"testing"
)

func TestAProviderElsewhereMayHaveItsOwnCA(t *testing.T) {
	for values, wants := range map[string][]string{
		"":                       {"address: provider.example:9444", "caFile: /etc/drover-tls/ca.crt\n", "port: 9444"},
		",grpc.caConfigMap=mine": {"caFile: /etc/drover-provider-ca/ca.crt", "mountPath: /etc/drover-provider-ca\n", "name: mine\n"},
	} {
		out, err := Helm(t.Context(), "template", "drover", Dir, "--set", "manager.enabled=false,grpc.address=provider.example:9444"+values)
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range wants {
			if !strings.Contains(out, want) {
				t.Errorf("with %q, the chart lacks %q", values, want)
			}
		}
		if strings.Contains(out, " kwok:\n") {
			t.Errorf("with %q, the chart also has the provider kwok", values)
		}
	}
}
