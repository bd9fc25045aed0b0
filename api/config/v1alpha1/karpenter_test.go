package v1alpha1

import (
	"fmt"
	"strings"
	"testing"
)

func TestFurtherClustersOfKarpenter(t *testing.T) {
	const (
		east  = "clusters: [{id: east, kubeconfig: e"
		pools = "nodePools: {}, "
		file  = "offeringsFile: f, nodeClass: {group: g, kind: k, name: c}, "
	)
	for fields, want := range map[string]string{
		pools + east + ", nodePools: {names: [a]}}], reservations: {cr-1: 4}": "<nil>",
		file + east + "}], cluster: west":                                     "<nil>",
		pools + east + "}], cluster: east":                                    `clusters[0].id: Duplicate value: "east"`,
		pools + east + "}], kubeconfig: w":                                    "karpenter.cluster: Required value",
		pools + east + "}, {id: west, kubeconfig: e}]":                        `clusters[1].kubeconfig: Duplicate value: "e"`,
		pools + "clusters: [{id: east}]":                                      "clusters[0].kubeconfig: Required value",
		pools + east + ", metricsService: a/b}]":                              `clusters[0].metricsService: Invalid value: "a/b"`,
		pools + east + ", nodePools: {namespace: A}}]":                        `clusters[0].nodePools.namespace: Invalid value: "A"`,
		pools + east + "}], reservations: {gpus: 4}":                          `reservations: Invalid value: "gpus"`,
		pools + east + "}], reservations: {cr-1: -1}":                         "reservations[cr-1]: Invalid value: -1",
		file + east + "}], reservations: {cr-1: 4}":                           "has no effect",
		file + east + ", nodePools: {}}]":                                     "clusters[0].nodePools: Forbidden",
		file + east + ", nodeClass: {name: c}}]":                              "clusters[0].nodeClass.group: Required value",
	} {
		text := "apiVersion: config.drover.sh/v1alpha1\nkind: AutoscalerConfiguration\ntls: {insecure: true}\nprovider: {karpenter: {" + fields + "}}"
		if err := Decode([]byte(text), &AutoscalerConfiguration{}); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", fields, err, want)
		}
	}
}

func TestAnEndHasToBeATime(t *testing.T) {
	text := "apiVersion: config.drover.sh/v1alpha1\nkind: OfferingList\nofferings: [{name: a, allocatable: {cpu: 1}, domains: [{name: a}], endsAt: tomorrow}]"
	if err := Decode([]byte(text), &OfferingList{}); !strings.Contains(fmt.Sprint(err), `offerings[0].endsAt: Invalid value: "tomorrow"`) {
		t.Errorf("got %v", err)
	}
}
