package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
)

func metricsOf(name, capacityType string, cpus int, memoryGi float64) string {
	return fmt.Sprintf(`%[1]scpu_cores{instance_type=%[2]q} %[4]d
%[1]smemory_bytes{instance_type=%[2]q} %[5]g
%[1]soffering_available{instance_type=%[2]q,capacity_type=%[3]q,zone="us-west-2a"} 1
%[1]soffering_price_estimate{instance_type=%[2]q,capacity_type=%[3]q,zone="us-west-2a"} 0.5
`, "karpenter_cloudprovider_instance_type_", name, capacityType, cpus, memoryGi*(1<<30))
}

func TestOfferingsAreValidAndDescribeRealNodes(t *testing.T) {
	large := metricsOf("c6a.large", "on-demand", 2, 4)
	const pool = "{apiVersion: karpenter.sh/v1, kind: NodePool, metadata: {name: default}}"
	const class = "{apiVersion: karpenter.k8s.aws/v1, kind: EC2NodeClass, metadata: {name: default}, spec: {kubelet: {maxPods: 12}}}"
	misspelt := strings.Replace(class, "maxPods", "maxPod", 1)
	var many strings.Builder
	for i := range 1000 {
		many.WriteString(metricsOf(fmt.Sprintf("m%d.huge", i), "on-demand", 2, 4))
	}
	for _, c := range []struct {
		name, metrics, args, stdin string
		want                       []string
	}{
		{"storage and pod ENIs", large, "", "", []string{"ephemeral-storage: 17Gi", `pod-eni: "9"`}},
		{"Karpenter's figures", large, "", "", []string{"memory: 3114Mi", `pods: "29"`}},
		{"labels", metricsOf("p5.48xlarge", "on-demand", 192, 2048), "", "",
			[]string{"instance-gpu-name: h100", "topology.kubernetes.io/region: us-west-2\n", "topology.ebs.csi.aws.com/zone: us-west-2a"}},
		{"the smallest types", metricsOf("t3.nano", "on-demand", 2, 0.5) + metricsOf("t9.pico", "on-demand", 2, 0.25), "", "", []string{"memory: 74Mi"}},
		{"a reservation", large + metricsOf("m5.large", "reserved", 2, 8), "", "", []string{"name: m5-large-reserved"}},
		{"no reservation on request", metricsOf("m5.large", "reserved", 2, 8), "--capacity-types on-demand", "", []string{"none of 1 instance types"}},
		{"a standby", "up 1\n", "", "", []string{"standby", "kubectl get lease"}},
		{"a node class", large, "--node-class -", class, []string{`pods: "12"`}},
		{"a misspelt field", large, "--node-class -", misspelt, []string{`standard input, line 1: EC2NodeClass default: unknown field "spec.kubelet.maxPod"`}},
		{"a field of a newer Karpenter", large, "--node-class - --validate=warn", misspelt, []string{`pods: "29"`}},
		{"a misspelt field of an instance type", "", "--from file", `[{"name": "a", "resource": {}}]`, []string{`standard input`, `"a"`, `"resource"`}},
		{"a long quantity", "", "--from file", `[{"name": "a", "resources": {"cpu": "1e999999999"}}]`, []string{`resources: cpu: Invalid value`}},
		{"another kind", large, "--node-class -", pool, []string{"--node-class: standard input has no EC2NodeClass; found: 1 NodePool"}},
		{"a class after a NodePool", large, "--node-class -", pool + "\n---\n" + class, []string{`pods: "12"`}},
		{"a class in a List", large, "--node-class -", "{apiVersion: v1, kind: List, items: [" + class + "]}", []string{`pods: "12"`}},
		{"a class in a typed list", large, "--node-class -", "{apiVersion: karpenter.k8s.aws/v1, kind: EC2NodeClassList, items: [{spec: {kubelet: {maxPods: 12}}}]}",
			[]string{`pods: "12"`}},
		{"a class before another", large, "--node-class -", class + "\n---\n" + class, []string{"2 objects of the kind EC2NodeClass"}},
		{"a class before a broken document", large, "--node-class -", class + "\n---\na: b: c", []string{"--node-class: standard input, line 3"}},
		{"two classes in a List", large, "--node-class -", "{kind: List, items: [" + class + ", " + class + "]}", []string{"2 objects of the kind EC2NodeClass"}},
		{"more than a ConfigMap holds", many.String(), "-o values", "", []string{"of these 1000 offerings: select fewer with --instance-types"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			karpenter := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, c.metrics) }))
			defer karpenter.Close()
			var out strings.Builder
			command := newOfferings()
			command.SetArgs(append(strings.Fields(c.args), "--url", karpenter.URL))
			command.SetIn(strings.NewReader(c.stdin))
			command.SetOut(&out)
			command.SetErr(io.Discard)
			if err := command.ExecuteContext(t.Context()); err != nil {
				out.WriteString(err.Error())
			} else if err := configv1alpha1.Decode([]byte(out.String()), &configv1alpha1.OfferingList{}); err != nil {
				t.Errorf("the autoscaler refuses the output: %.200v", err)
			}
			for _, want := range c.want {
				if !strings.Contains(out.String(), want) {
					t.Errorf("%q is missing in:\n%.3000s", want, out.String())
				}
			}
		})
	}
}
