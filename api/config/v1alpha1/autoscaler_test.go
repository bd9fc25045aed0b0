package v1alpha1

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/intstr"
)

const autoscalerFile = `
apiVersion: config.drover.sh/v1alpha1
kind: AutoscalerConfiguration
tls: {insecure: true}
provider:
  kwok:
    offeringsFile: offerings.yaml
    clusters: [{id: east}]
`

func TestAutoscalerDefaults(t *testing.T) {
	var c AutoscalerConfiguration
	if err := Decode([]byte(autoscalerFile), &c); err != nil {
		t.Fatal(err)
	}
	if c.ListenAddress != ":9443" || c.State != "file:///var/lib/drover" || c.Policy.MaxReclaimsPerMinute != 100 ||
		c.Policy.CollapseHold.Duration.String() != "1m0s" || c.Feed.Period.Duration.String() != "10s" {
		t.Errorf("defaults are not as documented: %+v", c)
	}
}

func TestANumberOfNodesMayBeQuoted(t *testing.T) {
	for text, want := range map[string]intstr.IntOrString{
		`1`:     intstr.FromInt32(1),
		`"1"`:   intstr.FromInt32(1),
		`"0"`:   intstr.FromInt32(0),
		`"10%"`: intstr.FromString("10%"),
	} {
		var c AutoscalerConfiguration
		policy := "policy: {disruptionBudgets: [{nodes: " + text + "}], replacement: {maxNodes: " + text + "}}"
		if err := Decode([]byte(autoscalerFile+policy), &c); err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		if c.Policy.DisruptionBudgets[0].Nodes != want || *c.Policy.Replacement.MaxNodes != want {
			t.Errorf("%s: got %#v and %#v, want %#v", text, c.Policy.DisruptionBudgets[0].Nodes, *c.Policy.Replacement.MaxNodes, want)
		}
	}
}

func TestAutoscalerErrorsNameFieldAndValue(t *testing.T) {
	for _, test := range []struct{ name, old, new, want string }{
		{"a standby with a directory", "tls:", "standby: {enabled: true}\ntls:", `state: Invalid value: "file:///var/lib/drover"`},
		{"a standby with shards", "tls:", "state: s3://b\nstandby: {enabled: true}\nsharding: {enabled: true}\ntls:", "standby.enabled: Invalid value: true"},
		{"a Lease that ends too early", "tls:", "state: s3://b\nstandby: {enabled: true, leaseDuration: 5s}\ntls:", `standby.leaseDuration: Invalid value: "5s"`},
		{"a fraction of a second", "tls:", "state: s3://b\nstandby: {enabled: true, leaseDuration: 10.5s}\ntls:", `standby.leaseDuration: Invalid value: "10.5s"`},
		{"a move with a standby", "tls:", "state: s3://b\npreviousState: s3://a\nstandby: {enabled: true}\ntls:", `previousState: Invalid value: "s3://a"`},
		{"a move to the same place", "tls:", "previousState: file:///var/lib/drover\ntls:", "must differ from state"},
		{"a move from a path", "tls:", "previousState: /old\ntls:", `previousState: Invalid value: "/old"`},
		{"no TLS", "tls: {insecure: true}", "", "tls.certFile"},
		{"no client CA", "insecure: true", "certFile: a.crt, keyFile: a.key", "tls.clientCAFile: Required value"},
		{"trust domain", "insecure: true", "certFile: a.crt, keyFile: a.key, clientCAFile: ca.crt, trustDomain: a/b",
			`tls.trustDomain: Invalid value: "a/b"`},
		{"trust domain without TLS", "insecure: true", "insecure: true, trustDomain: a", `tls.trustDomain: Invalid value: "a"`},
		{"key without TLS", "insecure: true", "insecure: true, keyFile: x.key", `tls.keyFile: Invalid value: "x.key"`},
		{"no provider", "provider:\n  kwok:\n    offeringsFile: offerings.yaml\n    clusters: [{id: east}]", "provider: {}",
			"provider.kwok"},
		{"none beside a provider", "provider:", "provider:\n  none: {}", `provider: Invalid value: "kwok, none"`},
		{"two providers", "provider:", "provider:\n  grpc: {address: \"provider:9444\"}", `provider: Invalid value: "kwok, grpc"`},
		{"no address", "provider:", "provider:\n  grpc: {}", "provider.grpc.address: Required value"},
		{"provider's TLS", "provider:", "provider:\n  grpc: {address: a, tls: {certFile: a.crt}}", "provider.grpc.tls.keyFile: Required value"},
		{"no cluster", "[{id: east}]", "[]", "provider.kwok.clusters"},
		{"cluster twice", "[{id: east}]", "[{id: east}, {id: east}]", `provider.kwok.clusters[1].id: Duplicate value: "east"`},
		{"empty Cluster API", "provider:", "provider:\n  clusterapi: {}", "provider.clusterapi.offeringsFile: Required value"},
		{"no cluster of Cluster API", "provider:", "provider:\n  clusterapi: {offeringsFile: o.yaml}", "provider.clusterapi.clusters: Required value"},
		{"no namespace", "provider:", "provider:\n  clusterapi: {offeringsFile: o.yaml, clusters: [{id: east}]}",
			"provider.clusterapi.clusters[0].namespace: Required value"},
		{"probability", "[{id: east}]", "[{id: east}]\n    faults: {loseMachine: 1.5}",
			"provider.kwok.faults.loseMachine: Invalid value: 1.5"},
		{"negative delay", "provider:", "policy: {consolidationDelay: -1s}\nprovider:",
			`policy.consolidationDelay: Invalid value: "-1s"`},
		{"fraction", "provider:", "policy: {collapseFraction: 2}\nprovider:", "policy.collapseFraction: Invalid value: 2"},
		{"rate", "provider:", "policy: {maxReclaimsPerMinute: -1}\nprovider:", "policy.maxReclaimsPerMinute: Invalid value: -1"},
		{"limit", "provider:", "policy: {limits: [{machines: -1}]}\nprovider:", "policy.limits[0].machines: Invalid value: -1"},
		{"empty limit", "provider:", "policy: {limits: [{cluster: a}]}\nprovider:", "policy.limits[0]: Required value"},
		{"share", "provider:", "policy: {shares: [{cluster: a, weight: -2}]}\nprovider:", "policy.shares[0].weight: Invalid value: -2"},
		{"two shares", "provider:", "policy: {shares: [{cluster: a}, {cluster: a}]}\nprovider:",
			`policy.shares[1].cluster: Duplicate value: "a"`},
		{"preference", "provider:", "policy: {preferenceShare: 5}\nprovider:", "policy.preferenceShare: Invalid value: 5"},
		{"node cost", "provider:", "policy: {nodeCostPerHour: -1}\nprovider:", "policy.nodeCostPerHour: Invalid value: -1"},
		{"budget", "provider:", "policy: {disruptionBudgets: [{nodes: many}]}\nprovider:",
			`policy.disruptionBudgets[0].nodes: Invalid value: "many"`},
		{"budget's time", "provider:", "policy: {disruptionBudgets: [{nodes: 1, schedule: noon, duration: 1h}]}\nprovider:",
			`policy.disruptionBudgets[0].schedule: Invalid value: "noon"`},
		{"budget without end", "provider:", "policy: {disruptionBudgets: [{nodes: 1, schedule: 0 9 * * *}]}\nprovider:",
			"policy.disruptionBudgets[0].duration: Required value"},
		{"address", "provider:", "listenAddress: nowhere\nprovider:", `listenAddress: Invalid value: "nowhere"`},
		{"state", "provider:", "state: var/lib\nprovider:", `state: Invalid value: "var/lib"`},
		{"replicas on a directory", "provider:", "sharding: {enabled: true}\nprovider:",
			`state: Invalid value: "file:///var/lib/drover": must be object storage`},
		{"replicas in memory", "provider:", "state: mem://\nsharding: {enabled: true}\nprovider:", `state: Invalid value: "mem://"`},
		{"replica's address", "provider:", "state: s3://b\nsharding: {enabled: true, address: here}\nprovider:",
			`sharding.address: Invalid value: "here"`},
		{"replicas' group", "provider:", "state: s3://b\nsharding: {enabled: true, watchGroup: a.b}\nprovider:",
			`sharding.watchGroup: Invalid value: "a.b"`},
		{"leave", "provider:", "state: s3://b\nsharding: {enabled: true, leaveTimeout: 1ms}\nprovider:", `sharding.leaveTimeout: Invalid value: "1ms"`},
		{"unknown field", "provider:", "polizy: {}\nprovider:", "polizy"},
		{"kind", "kind: Auto", "kind: Manual", "kind: Invalid value"},
	} {
		t.Run(test.name, func(t *testing.T) {
			text := strings.Replace(autoscalerFile, test.old, test.new, 1)
			if text == autoscalerFile {
				t.Fatalf("%q is not in the file", test.old)
			}
			err := Decode([]byte(text), &AutoscalerConfiguration{})
			if err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("got error %v, want one with %q", err, test.want)
			}
		})
	}
}

const offeringFile = `
apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings:
- name: gpu
  allocatable: {cpu: "8"}
  taints: [{key: nvidia.com/gpu, effect: NoSchedule}, {key: team, value: ml, effect: NoExecute}]
  cost: 3.5
  domains: [{name: a/r1, stock: 4}]
`

func TestAQuantityOfAnOfferingNeedsNoQuotes(t *testing.T) {
	var l OfferingList
	if err := Decode([]byte(strings.Replace(offeringFile, `"8"`, "7.5", 1)), &l); err != nil || l.Offerings[0].Allocatable["cpu"] != "7.5" {
		t.Errorf("got %+v and %v", l.Offerings, err)
	}
}

func TestOfferingDefaults(t *testing.T) {
	var l OfferingList
	if err := Decode([]byte(offeringFile), &l); err != nil {
		t.Fatal(err)
	}
	o := l.Offerings[0]
	if o.InstanceType != "gpu" || o.Availability != "High" || o.Allocatable["pods"] != "110" ||
		o.Domains[0].Labels["topology.kubernetes.io/zone"] != "a" || o.Domains[0].Labels["topology.kubernetes.io/rack"] != "r1" {
		t.Errorf("defaults are not as documented: %+v", o)
	}
}

func TestOfferingErrorsNameFieldAndValue(t *testing.T) {
	for _, test := range []struct{ old, new, want string }{
		{"name: gpu", "name: GPU_1", `offerings[0].name: Invalid value: "GPU_1"`},
		{`cpu: "8"`, `cpu: "eight"`, `offerings[0].allocatable[cpu]: Invalid value: "eight"`},
		{`cpu: "8"`, `cpu: "-8"`, `offerings[0].allocatable[cpu]: Invalid value: "-8"`},
		{"effect: NoSchedule", "effect: Never", `offerings[0].taints[0].effect: Unsupported value: "Never"`},
		{"key: team", "key: a b", `offerings[0].taints[1].key: Invalid value: "a b"`},
		{"cost: 3.5", "cost: -1", "offerings[0].cost: Invalid value: -1"},
		{"cost: 3.5", "cost: 1\n  availability: Maybe", `offerings[0].availability: Unsupported value: "Maybe"`},
		{"name: a/r1, ", "", "offerings[0].domains[0].name"},
		{"name: a/r1", "name: a b", `offerings[0].domains[0].labels[topology.kubernetes.io/zone]: Invalid value: "a b"`},
		{"cost: 3.5", "cost: 1\n  clusters: [east, West]", `offerings[0].clusters[1]: Invalid value: "West"`},
		{"stock: 4", "hiddenStock: 4", "offerings[0].domains[0].hiddenStock: Invalid value: 4: requires stockUnknown"},
		{"stock: 4}]", "hiddenStock: -4}]\n  stockUnknown: true", "offerings[0].domains[0].hiddenStock: Invalid value: -4"},
		{"stock: 4", "stock: -4", "offerings[0].domains[0].stock: Invalid value: -4"},
		{"stock: 4}", "stock: 4}, {name: a/r1, stock: 1}", `offerings[0].domains[1].name: Duplicate value: "a/r1"`},
	} {
		err := Decode([]byte(strings.Replace(offeringFile, test.old, test.new, 1)), &OfferingList{})
		if err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s -> %s: got error %v, want one with %q", test.old, test.new, err, test.want)
		}
	}
}
