package ec2

import (
	"cmp"
	_ "embed"
	"maps"
	"regexp"
	"strconv"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
)

// Group is the API group of EC2NodeClasses.
const Group = "karpenter.k8s.aws"

// Labels and resources of Karpenter and AWS.
const (
	prefix            = Group + "/"
	labelCapacityType = "karpenter.sh/capacity-type"
	labelHypervisor   = prefix + "instance-hypervisor"
	labelTenancy      = prefix + "instance-tenancy"

	resourceEFA         corev1.ResourceName = "vpc.amazonaws.com/efa"
	resourcePodENI      corev1.ResourceName = "vpc.amazonaws.com/pod-eni"
	resourcePrivateIPv4 corev1.ResourceName = "vpc.amazonaws.com/PrivateIPv4Address"
)

// instanceType has the facts that do not depend on a node class.
type instanceType struct {
	name, arch string
	size
	// listPrice is 0 if the type is not sold on demand in us-east-1.
	listPrice float64
	// cards is the number of network cards, or 0 if it is unknown. The first card has up to interfaces, and each other one otherInterfaces.
	cards, interfaces, otherInterfaces int64
	// addresses of each interface.
	addresses int64
	nvmeGB    int64
	// hardware has the labels that do not follow from the name and the size.
	hardware map[string]string
	devices  capacity.Resources
}

type size struct{ cpus, memoryMi int64 }

//go:embed types.csv
var tableText string

// table returns the embedded instance types by name. Callers must not modify them.
var table = sync.OnceValue(func() map[string]instanceType {
	types := map[string]instanceType{}
	var columns []string
	for line := range strings.Lines(tableText) {
		switch values := strings.Split(strings.TrimSpace(line), ","); {
		case strings.HasPrefix(line, "#"):
		case columns == nil:
			columns = values
		default:
			types[values[0]] = parseRow(columns, values)
		}
	}
	return types
})

func parseRow(columns, values []string) instanceType {
	// Bare metal has the label of the hypervisor, with an empty value.
	hardware := map[string]string{labelHypervisor: ""}
	devices := capacity.Resources{}
	text := map[string]string{}
	number := map[string]int64{}
	for i, value := range values {
		column := columns[i]
		text[column] = value
		number[column], _ = strconv.ParseInt(value, 10, 64) // an empty value is 0
		switch {
		case value == "":
		case strings.HasPrefix(column, "instance-"):
			hardware[prefix+column] = value
		case strings.Contains(column, "/"):
			devices[corev1.ResourceName(column)] = number[column]
		}
	}
	price, _ := strconv.ParseFloat(text["price"], 64)
	return instanceType{name: text["name"], arch: text["arch"], size: size{cpus: number["cpu"], memoryMi: number["memory"]}, listPrice: price,
		cards: number["cards"], interfaces: number["interfaces"], otherInterfaces: number["other-interfaces"], addresses: number["addresses"],
		nvmeGB: number["instance-local-nvme"], hardware: hardware, devices: devices}
}

var (
	// categoryAndGeneration are the letters and the number at the start of a name. In u-6tb1, the memory stands between them.
	categoryAndGeneration = regexp.MustCompile(`^([a-z]+)(?:-\d+tb)?(\d+)`)
	gravitonName          = regexp.MustCompile(`^([a-z]+\d+g|p\d+e?-gb)`)
	acceleratedName       = regexp.MustCompile(`^(g|gr|p|dl|inf|trn)\d`)
)

// lookUp returns the facts of a type with the size that Karpenter reports. Those of a type that the table lacks are estimated.
func lookUp(name string, reported size) (t instanceType, inTable bool) {
	t, inTable = table()[name]
	if !inTable {
		t = estimate(name, reported.cpus)
	}
	t.size = size{cpus: cmp.Or(reported.cpus, t.cpus), memoryMi: cmp.Or(reported.memoryMi, t.memoryMi)}
	return t, inTable
}

// estimate describes a type by its name, with the network limits that most types with so many CPUs have.
func estimate(name string, cpus int64) instanceType {
	t := instanceType{name: name, arch: "amd64", hardware: map[string]string{labelHypervisor: "nitro"}}
	if gravitonName.MatchString(name) {
		t.arch = "arm64"
		t.hardware[prefix+"instance-cpu-manufacturer"] = "aws"
	}
	if t.metal() {
		t.hardware[labelHypervisor] = ""
	}
	for _, step := range []struct{ cpus, interfaces, addresses int64 }{
		{cpus: 1, interfaces: 2, addresses: 4},
		{cpus: 2, interfaces: 3, addresses: 10},
		{cpus: 4, interfaces: 4, addresses: 15},
		{cpus: 16, interfaces: 8, addresses: 30},
		{cpus: 64, interfaces: 15, addresses: 50},
	} {
		if cpus >= step.cpus {
			t.interfaces = step.interfaces
			t.addresses = step.addresses
		}
	}
	return t
}

func (t *instanceType) metal() bool       { return isMetal(t.name) }
func (t *instanceType) accelerated() bool { return acceleratedName.MatchString(t.name) }

// labels returns a new map with the labels that the type has in every node class.
func (t *instanceType) labels() map[string]string {
	family, sizeName, hasSize := strings.Cut(t.name, ".")
	labels := map[string]string{
		corev1.LabelInstanceTypeStable:      t.name,
		corev1.LabelArchStable:              t.arch,
		prefix + "instance-cpu":             strconv.FormatInt(t.cpus, 10),
		prefix + "instance-memory":          strconv.FormatInt(t.memoryMi, 10),
		prefix + "instance-capability-flex": strconv.FormatBool(strings.Contains(family, "-flex")),
	}
	if hasSize {
		labels[prefix+"instance-family"] = family
		labels[prefix+"instance-size"] = sizeName
	}
	if parts := categoryAndGeneration.FindStringSubmatch(family); parts != nil {
		labels[prefix+"instance-category"] = parts[1]
		labels[prefix+"instance-generation"] = parts[2]
	}
	maps.Copy(labels, t.hardware)
	return labels
}
