package ec2

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/cpuset"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
)

const (
	mi = 1 << 20
	gi = 1 << 30
)

type kubelet struct {
	MaxPods        *intstr.IntOrString            `json:"maxPods"`
	PodsPerCore    int32                          `json:"podsPerCore"`
	KubeReserved   map[corev1.ResourceName]string `json:"kubeReserved"`
	SystemReserved map[corev1.ResourceName]string `json:"systemReserved"`
	EvictionHard   map[string]string              `json:"evictionHard"`
	// ReservedSystemCPUs is a list such as 0-1,4. It replaces the CPU of KubeReserved and SystemReserved.
	ReservedSystemCPUs string `json:"reservedSystemCPUs"`
}

type blockDevice struct {
	DeviceName string
	RootVolume bool
	EBS        struct{ VolumeSize string }
}

// threshold is an eviction threshold: a number of bytes, or a percentage of the capacity.
type threshold struct {
	bytes   int64
	percent float64
}

func (t threshold) of(total int64) int64 {
	return t.bytes + int64(math.Ceil(float64(total)/100*t.percent))
}

// sizer computes the resources of a class's nodes. The results have to equal Karpenter's, which refuses a NodeClaim that requests more.
// Only for reservedSystemCPUs, which Karpenter passes on and does not read, they may be lower.
type sizer struct {
	class                        *nodeClass
	settings                     Settings
	volumeSize                   int64
	kubeReserved, systemReserved capacity.Resources
	freeMemory, freeStorage      threshold
	// systemCPUs are the numbers in reservedSystemCPUs.
	systemCPUs []int
}

func newSizer(c *nodeClass, settings Settings) (*sizer, error) {
	s := &sizer{class: c, settings: settings}
	k := c.Spec.Kubelet
	if k.MaxPods != nil && k.MaxPods.Type == intstr.String {
		return nil, fmt.Errorf("spec.kubelet.maxPods: %q: Drover does not evaluate expressions", k.MaxPods.StrVal)
	}
	var errs [6]error
	s.volumeSize, errs[0] = parseVolumeSize(c)
	s.kubeReserved, errs[1] = parseReserved("kubeReserved", k.KubeReserved)
	s.systemReserved, errs[2] = parseReserved("systemReserved", k.SystemReserved)
	s.freeMemory, errs[3] = parseThreshold(k.EvictionHard, "memory.available", threshold{bytes: 100 * mi})
	s.freeStorage, errs[4] = parseThreshold(k.EvictionHard, "nodefs.available", threshold{percent: 10})
	s.systemCPUs, errs[5] = parseSystemCPUs(k.ReservedSystemCPUs)
	return s, errors.Join(errs[:]...)
}

// resources returns the capacity and the allocatable resources of a node. Resources of which nothing is left are absent.
func (s *sizer) resources(t *instanceType) (total, allocatable capacity.Resources) {
	total = s.total(t)
	allocatable = total.Sub(s.forKubelet(t)).Sub(s.systemReserved).Sub(capacity.Resources{
		corev1.ResourceMemory:           s.freeMemory.of(total[corev1.ResourceMemory]),
		corev1.ResourceEphemeralStorage: s.freeStorage.of(total[corev1.ResourceEphemeralStorage]),
	})
	if len(s.systemCPUs) > 0 {
		allocatable[corev1.ResourceCPU] = min(allocatable[corev1.ResourceCPU], s.cpusForPods(t)*1000)
	}
	for _, r := range []capacity.Resources{total, allocatable} {
		maps.DeleteFunc(r, func(_ corev1.ResourceName, amount int64) bool { return amount <= 0 })
	}
	return total, allocatable
}

// cpusForPods counts the CPUs beside the system's. A type that lacks one of the system's has none, as its kubelet does not start.
func (s *sizer) cpusForPods(t *instanceType) int64 {
	if int64(slices.Max(s.systemCPUs)) >= t.cpus {
		return 0
	}
	return t.cpus - int64(len(s.systemCPUs))
}

func (s *sizer) total(t *instanceType) capacity.Resources {
	memory := t.memoryMi
	if t.arch == "arm64" {
		memory -= 64 // the kernel sets this aside on Graviton
	}
	memory -= int64(math.Ceil(float64(memory) * s.settings.VMMemoryOverheadPercent))
	total := capacity.Resources{corev1.ResourceCPU: t.cpus * 1000, corev1.ResourceMemory: memory * mi, corev1.ResourcePods: s.pods(t),
		corev1.ResourceEphemeralStorage: s.volumeSize}
	maps.Copy(total, t.devices)
	if s.class.Spec.InstanceStorePolicy == "RAID0" && t.nvmeGB > 0 {
		total[corev1.ResourceEphemeralStorage] = t.nvmeGB * 1e9
	}
	if s.class.Spec.NetworkInterfaces != nil {
		total[resourceEFA], _ = s.class.efaInterfaces()
	}
	if s.class.windows() && t.cards > 0 {
		total[resourcePrivateIPv4] = t.addresses - 1
	}
	return total
}

func (s *sizer) pods(t *instanceType) int64 {
	k := s.class.Spec.Kubelet
	pods := s.podsWithAddress(t, int64(s.settings.ReservedENIs))
	if k.MaxPods != nil {
		pods = int64(k.MaxPods.IntVal)
	} else if s.class.windows() {
		pods = 110
	}
	if k.PodsPerCore > 0 && s.class.family != bottlerocket {
		pods = min(pods, int64(k.PodsPerCore)*t.cpus)
	}
	return pods
}

// podsWithAddress is the limit of the VPC CNI. It uses the first network card, each interface keeps one address, and two pods use the host's.
func (s *sizer) podsWithAddress(t *instanceType, reservedInterfaces int64) int64 {
	_, efas := s.class.efaInterfaces()
	if usable := t.interfaces - reservedInterfaces - efas; usable > 0 {
		return usable*(t.addresses-1) + 2
	}
	return 0
}

// forKubelet returns kubeReserved with the defaults of EKS's images.
func (s *sizer) forKubelet(t *instanceType) capacity.Resources {
	pods := s.podsWithAddress(t, 0) // Amazon Linux ignores maxPods here
	if s.class.family == bottlerocket || s.class.windows() {
		pods = s.pods(t)
	}
	// 6% of the first core, 1% of the second, 0.5% of the next two, and 0.25% of the others.
	cpu := []int64{0, 60, 70, 75, 80}[min(t.cpus, 4)] + max(t.cpus-4, 0)*5/2
	kept := capacity.Resources{corev1.ResourceCPU: cpu, corev1.ResourceMemory: (255 + 11*pods) * mi, corev1.ResourceEphemeralStorage: gi}
	maps.Copy(kept, s.kubeReserved)
	return kept
}

// parseVolumeSize returns the size of the volume that is marked as the root, else that of the family's device, else the family's default.
func parseVolumeSize(c *nodeClass) (int64, error) {
	devices := c.Spec.BlockDeviceMappings
	f := families[c.family]
	root := slices.IndexFunc(devices, func(d blockDevice) bool { return d.RootVolume })
	usual := slices.IndexFunc(devices, func(d blockDevice) bool { return d.DeviceName == f.device })
	if c.family == custom {
		usual = len(devices) - 1
	}
	for _, i := range []int{root, usual} {
		if i >= 0 && devices[i].EBS.VolumeSize != "" {
			return parseAmount(fmt.Sprintf("spec.blockDeviceMappings[%d].ebs.volumeSize", i), corev1.ResourceEphemeralStorage, devices[i].EBS.VolumeSize)
		}
	}
	return f.volumeSize, nil
}

// parseReserved keeps amounts of 0, as they override a default.
func parseReserved(field string, texts map[corev1.ResourceName]string) (amounts capacity.Resources, err error) {
	amounts = capacity.Resources{}
	for _, name := range slices.Sorted(maps.Keys(texts)) {
		if amounts[name], err = parseAmount(fmt.Sprintf("spec.kubelet.%s[%s]", field, name), name, texts[name]); err != nil {
			return nil, err
		}
	}
	return amounts, nil
}

// hugeNumber matches what would make a list of CPUs too large for the memory.
var hugeNumber = regexp.MustCompile(`\d{5}`)

func parseSystemCPUs(text string) ([]int, error) {
	if !hugeNumber.MatchString(text) {
		if cpus, err := cpuset.Parse(text); err == nil {
			return cpus.List(), nil
		}
	}
	return nil, fmt.Errorf("spec.kubelet.reservedSystemCPUs: %q: must be a list of CPUs, such as 0-1,4", text)
}

func parseThreshold(signals map[string]string, signal string, byDefault threshold) (threshold, error) {
	text, set := signals[signal]
	if !set {
		return byDefault, nil
	}
	field := "spec.kubelet.evictionHard[" + signal + "]"
	number, isPercentage := strings.CutSuffix(text, "%")
	if !isPercentage {
		bytes, err := parseAmount(field, corev1.ResourceMemory, text)
		return threshold{bytes: bytes}, err
	}
	if percent, err := strconv.ParseFloat(number, 64); err == nil && percent >= 0 && percent <= 100 {
		return threshold{percent: math.Mod(percent, 100)}, nil // for the kubelet, 100% switches a threshold off
	}
	return threshold{}, fmt.Errorf("%s: %q: must be between 0%% and 100%%", field, text)
}

func parseAmount(field string, name corev1.ResourceName, text string) (int64, error) {
	quantity, err := fleetv1alpha1.ParseQuantity(text)
	if err != nil || quantity.Sign() < 0 {
		return 0, fmt.Errorf("%s: %q: must be a quantity that is not negative", field, text)
	}
	return capacity.ResourcesOf(corev1.ResourceList{name: quantity})[name], nil
}
