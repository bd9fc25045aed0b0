package machines

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/process"
)

// KarpenterModule returns the directory of Karpenter's module, and those of its CustomResourceDefinitions.
func KarpenterModule(root string) (dir string, crds []string, err error) {
	dir, err = controlplane.ModuleDir(filepath.Join(root, "hack/machines"), "sigs.k8s.io/karpenter")
	return dir, []string{filepath.Join(dir, "pkg/apis/crds"), filepath.Join(dir, "kwok/apis/crds")}, err
}

// NewKarpenter returns Karpenter with its kwok cloud provider. root is the directory of the repository. instanceTypes is the file that
// WriteInstanceTypes writes; empty means Karpenter's own list.
func NewKarpenter(root string, group *process.Group, kubeconfig, instanceTypes string) (*Controllers, error) {
	ports, err := freePorts(2)
	if err != nil {
		return nil, err
	}
	c, err := newControllers(group)
	if err != nil {
		return nil, err
	}
	c.add(root, "karpenter", ports[0],
		[]string{"KUBECONFIG=" + kubeconfig, "SYSTEM_NAMESPACE=" + metav1.NamespaceSystem, "INSTANCE_TYPES_FILE_PATH=" + instanceTypes},
		"--disable-leader-election=true", fmt.Sprint("--health-probe-port=", ports[0]), fmt.Sprint("--metrics-port=", ports[1]))
	return c, nil
}

// WriteInstanceTypes writes offerings as instance types of Karpenter's kwok cloud provider.
func WriteInstanceTypes(path string, offerings []configv1alpha1.Offering) error {
	type object = map[string]any
	in := func(key, value string) object { return object{"key": key, "operator": "In", "values": []string{value}} }
	types := []object{}
	for _, o := range offerings {
		// The cloud provider subtracts this as overhead.
		resources := corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("100m"), corev1.ResourceMemory: resource.MustParse("10Mi")}
		for name, text := range o.Allocatable {
			amount, err := resource.ParseQuantity(text)
			if err != nil {
				return fmt.Errorf("offering %s: allocatable[%s]: %q: %w", o.Name, name, text, err)
			}
			amount.Add(resources[corev1.ResourceName(name)])
			resources[corev1.ResourceName(name)] = amount
		}
		sold := []object{}
		zones := map[string]bool{}
		for _, d := range o.Domains {
			zone := d.Labels[corev1.LabelTopologyZone]
			if !zones[zone] {
				sold = append(sold, object{"Price": o.Cost, "Available": true,
					"Requirements": []object{in("karpenter.sh/capacity-type", "on-demand"), in(corev1.LabelTopologyZone, zone)}})
			}
			zones[zone] = true
		}
		types = append(types, object{"name": o.InstanceType, "architecture": "amd64", "operatingSystems": []string{"linux"},
			"resources": resources, "offerings": sold})
	}
	data, err := json.Marshal(types)
	if err != nil {
		return err
	}
	return os.WriteFile(path, data, 0o600)
}
