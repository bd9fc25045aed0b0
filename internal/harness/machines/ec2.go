package machines

import (
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// EC2 has the settings of the fake EC2 in hack/machines/aws. Its zones are us-west-2a, us-west-2b and us-west-2c; the last has no GPUs. Its
// subnets, security group and reservations have the tag karpenter.sh/discovery=bench. Its placement groups are named cluster and partition.
type EC2 struct {
	// Stock is the number of instances by Pool.String. Other pools are unlimited. A spot launch avoids pools with little stock.
	Stock map[string]int
	// Quota is the number of vCPUs in the region, by capacity type. Default: unlimited.
	Quota map[string]int
	// Throttled makes all launches fail with RequestLimitExceeded.
	Throttled bool
	// NoSpotRole makes all spot launches fail, as in an account without the service-linked role for spot.
	NoSpotRole bool
	// Prices of spot by Pool.String, and of on-demand by instance type. Default: the list price, and for spot 7% to 60% of it, by type and zone.
	Prices       map[string]float64
	Reservations []Reservation
	// Neighbours are the StateFiles of other clusters. Their instances use the same reservations.
	Neighbours []string
	// Images is the release of the latest images, by architecture.
	Images map[string]int
	// Notices are delivered to Karpenter once each. Only append to them.
	Notices []Notice
	// HoldBoots keeps all Nodes from registering while it is set.
	HoldBoots bool
	// NoDevicePlugin: new Nodes do not report nvidia.com/gpu, as with a DRA driver.
	NoDevicePlugin bool
	// MemoryOverhead is the part of the memory that a Node does not report. Default 0.06: as on AWS, it is a little less than Karpenter expects.
	MemoryOverhead float64
	// BootTime is the time from a launch until the Node registers.
	BootTime time.Duration
	// NewTypes are invented instance types, each with the type that it copies. FeatureGates are Karpenter's. Both are read only at the start.
	NewTypes     map[string]string
	FeatureGates string
}

// Reservation is an open capacity reservation. Its ID looks like cr-1.
type Reservation struct {
	ID, Type, Zone string
	Count          int
	// BlockEnd makes it a Capacity Block.
	BlockEnd time.Time
}

// Notice is a message in Karpenter's interruption queue.
type Notice struct{ Kind, Instance string }

// Kinds of notices.
const (
	Interruption = "interruption"
	Maintenance  = "maintenance"
)

// Pool is an instance type in a zone, with a capacity type.
type Pool struct{ Type, Zone, CapacityType string }

// String returns a key such as m5.large/us-west-2a/spot.
func (p Pool) String() string { return p.Type + "/" + p.Zone + "/" + p.CapacityType }

// Launch is a request for one instance.
type Launch struct {
	// Overrides are the pools from which EC2 could choose.
	Overrides []Pool
	// Error is EC2's error code. With it, the following fields are empty.
	Error string
	Pool
	Instance, NodeClaim, Node, Reservation string
	Terminated                             bool
	// From and Until are the times of the launch and the termination.
	From, Until time.Time
}

func (l Launch) String() string {
	if l.Error != "" {
		return fmt.Sprint(l.Error, " for ", l.Overrides)
	}
	return fmt.Sprintf("%s for NodeClaim %s: %s of %v, terminated: %t", l.Instance, l.NodeClaim, l.Pool, l.Overrides, l.Terminated)
}

// Catalogue is what Karpenter makes of an EC2NodeClass.
type Catalogue struct {
	// NodeClass has the images, subnets and reservations in its status.
	NodeClass *unstructured.Unstructured
	// Metrics are those of the leader, in the text format of Prometheus.
	Metrics string
	// Aliases maps labels to the well-known labels for which they stand.
	Aliases       map[string]string
	InstanceTypes []InstanceType
}

// InstanceType is Karpenter's type of that name. A requirement without values means that the label does not exist.
type InstanceType struct {
	Name                  string
	Requirements          map[string][]string
	Capacity, Allocatable corev1.ResourceList
	// HasImage is false if no image of the node class fits. Karpenter then cannot launch the type.
	HasImage  bool
	Offerings []struct {
		Requirements map[string][]string
		Price        float64
		Available    bool
	}
}

// ReadCatalogue asks Karpenter about an EC2NodeClass in YAML, without a cluster. It writes a file into dir. flags are those of Karpenter.
func ReadCatalogue(ctx context.Context, root, dir, nodeClass string, s EC2, flags ...string) (*Catalogue, error) {
	settings := filepath.Join(dir, "machines.json")
	if err := writeJSON(settings, s); err != nil {
		return nil, err
	}
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, awsProgram(root), append([]string{"instance-types"}, flags...)...)
	cmd.Env = awsEnv("MACHINES_FILE=" + settings)
	cmd.Stdin = strings.NewReader(nodeClass)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s: %w\n%s", cmd, err, &stderr)
	}
	c := &Catalogue{}
	return c, json.Unmarshal(out, c)
}
