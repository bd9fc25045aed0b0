package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/ec2"
	ec2types "github.com/aws/aws-sdk-go-v2/service/ec2/types"
	"github.com/aws/karpenter-provider-aws/pkg/fake"
	"github.com/samber/lo"
	corev1 "k8s.io/api/core/v1"
)

// settings are explained at the type EC2 in internal/harness/machines.
type settings struct {
	Stock          map[string]int
	Quota          map[string]int
	Throttled      bool
	Prices         map[string]float64
	Reservations   []reservation
	Neighbours     []string
	Images         map[string]int
	Notices        []notice
	HoldBoots      bool
	NoDevicePlugin bool
	MemoryOverhead float64
	BootTime       time.Duration
	NoSpotRole     bool
	NewTypes       map[string]string
}

type reservation struct {
	ID, Type, Zone string
	Count          int
	BlockEnd       time.Time
}

// pool is an instance type in a zone, with a capacity type.
type pool struct{ Type, Zone, CapacityType string }

func (p pool) String() string { return p.Type + "/" + p.Zone + "/" + p.CapacityType }

// launch is the request for one instance, and its result.
type launch struct {
	Overrides []pool
	Error     string
	// The following fields are set if it has succeeded.
	pool
	Instance, NodeClaim, Node, Reservation string
	Terminated                             bool
	From, Until                            time.Time
	Description                            *ec2types.Instance
	// Booting is the Node, until it is registered.
	Booting *corev1.Node
}

// state is what a new leader takes over.
type state struct {
	Launches []*launch
	// Delivered is the number of notices that were deleted from the queue.
	Delivered int
}

func (s *state) running() []*launch {
	return lo.Filter(s.Launches, func(l *launch, _ int) bool { return l.Error == "" && !l.Terminated })
}

// cloud is the provider's fake EC2, with instances that outlive the process, and with the limits and prices of the settings.
type cloud struct {
	*fake.EC2API
	settingsFile, stateFile string
	types                   map[string]ec2types.InstanceTypeInfo

	mu        sync.Mutex
	state     state
	templates map[string]*ec2types.RequestLaunchTemplateData
}

func newCloud(ctx context.Context, settingsFile, stateFile string) (*cloud, error) {
	c := &cloud{EC2API: fake.NewEC2API(), settingsFile: settingsFile, stateFile: stateFile, templates: map[string]*ec2types.RequestLaunchTemplateData{}}
	out, err := c.DescribeInstanceTypes(ctx, nil)
	if err != nil {
		return nil, err
	}
	// The provider's fake does not say which types support enclaves.
	out = &ec2.DescribeInstanceTypesOutput{InstanceTypes: slices.Clone(out.InstanceTypes)}
	for i, t := range out.InstanceTypes {
		if t.InstanceType == ec2types.InstanceTypeM5Xlarge {
			out.InstanceTypes[i].NitroEnclavesSupport = ec2types.NitroEnclavesSupportSupported
		}
	}
	c.DescribeInstanceTypesOutput.Set(out)
	c.types = lo.KeyBy(out.InstanceTypes, func(t ec2types.InstanceTypeInfo) string { return string(t.InstanceType) })
	var s settings
	if err := readJSON(settingsFile, &s); err != nil {
		return nil, err
	}
	for name, model := range s.NewTypes {
		t := c.types[model]
		t.InstanceType = ec2types.InstanceType(name)
		c.types[name] = t
		out = &ec2.DescribeInstanceTypesOutput{InstanceTypes: append(slices.Clone(out.InstanceTypes), t)}
		c.DescribeInstanceTypesOutput.Set(out)
	}
	c.addNetwork()
	return c, nil
}

// readJSON leaves into unchanged if there is no such file.
func readJSON(file string, into any) error {
	data, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(data, into)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("reading %s: %w", file, err)
	}
	return nil
}

// settings panics on an invalid file: Karpenter would take an error for one of EC2, and retry.
func (c *cloud) settings() (s settings) {
	lo.Must0(readJSON(c.settingsFile, &s))
	return s
}

// restore reads the state that the last leader has left.
func (c *cloud) restore() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	err := readJSON(c.stateFile, &c.state)
	for _, l := range c.state.running() {
		c.Instances.Store(l.Instance, *l.Description)
	}
	return err
}

// save writes the state. The caller holds the lock.
func (c *cloud) save() error {
	data, err := json.Marshal(c.state)
	if err != nil {
		return err
	}
	if err := os.WriteFile(c.stateFile+".new", data, 0o600); err != nil {
		return err
	}
	return os.Rename(c.stateFile+".new", c.stateFile)
}

// update changes the launches of running instances.
func (c *cloud) update(change func(*launch), instances ...string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, l := range c.state.running() {
		if lo.Contains(instances, l.Instance) {
			change(l)
		}
	}
	return c.save()
}

func (c *cloud) TerminateInstances(ctx context.Context, in *ec2.TerminateInstancesInput, _ ...func(*ec2.Options)) (*ec2.TerminateInstancesOutput, error) {
	if err := c.update(func(l *launch) {
		l.Terminated = true
		l.Until = time.Now()
	}, in.InstanceIds...); err != nil {
		return nil, err
	}
	return c.EC2API.TerminateInstances(ctx, in)
}
