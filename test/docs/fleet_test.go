package docs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"sigs.k8s.io/yaml"
)

// Behind a load balancer, a NetworkPolicy does not see the address of a manager. It would lock the managers out, or admit everybody.
func TestTheFleetsExampleFiltersAddressesAtTheLoadBalancer(t *testing.T) {
	root, _ := pagesOf(t)
	data, err := os.ReadFile(filepath.Join(root, "manifests/examples/fleet.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	first, second, _ := strings.Cut(string(data), "\n---\n")
	var service corev1.Service
	if err := yaml.UnmarshalStrict([]byte(first), &service); err != nil {
		t.Fatal(err)
	}
	var policy networkingv1.NetworkPolicy
	if err := yaml.UnmarshalStrict([]byte(second), &policy); err != nil {
		t.Fatal(err)
	}
	if service.Spec.Type != corev1.ServiceTypeLoadBalancer || len(service.Spec.LoadBalancerSourceRanges) == 0 {
		t.Errorf("the Service is %+v, want a load balancer with source ranges", service.Spec)
	}
	rules := policy.Spec.Ingress
	if len(rules) != 1 || len(rules[0].From) > 0 || len(rules[0].Ports) != 1 || *rules[0].Ports[0].Port != service.Spec.Ports[0].TargetPort {
		t.Errorf("the NetworkPolicy admits %+v, want the Service's port from any address", rules)
	}
}
