package fleetclient

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/devices"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/plan"
	"github.com/drover-sh/drover/internal/protocol/wire"
	"github.com/drover-sh/drover/internal/removal/convert"
	"github.com/drover-sh/drover/internal/removal/drain"
	"github.com/drover-sh/drover/internal/removal/retire"
)

// State is a validated message of the feed. It is immutable.
type State struct {
	Machines map[string]*Machine
	// byProviderID and byNodeName identify nodes without the machine label.
	byProviderID, byNodeName map[string]*Machine
	Offerings                map[string]*fleetv1alpha1.AvailableCapacitySpec
	// DeviceTemplates are the valid ones.
	DeviceTemplates []*fleetpb.DeviceTemplate
	Verdicts        map[string]Verdict
	// Answered has the number of pods that the autoscaler has planned, by need, also if it has no capacity for them.
	Answered map[string]int32
	Drains   drain.Feed
	// Summarized is set if the catalogue is so large that some of the Offerings are summaries.
	Summarized bool
	// DryRun is set if the autoscaler launches no nodes.
	DryRun bool
	// Retiring has the machines that should run empty, by ID.
	Retiring map[string]retire.Figures
	// Stays has the value of keepreason.Annotation for each machine that has one.
	Stays map[string]string
	// Ended has the machines that no longer exist, and still have a Node.
	Ended sets.Set[string]
	// ProviderError is what fails at the provider, and IgnoredFiles which files the autoscaler ignores. Each is empty if there is no such
	// problem. They may have secrets, so they are written only to Drover's namespace. So is the message of a Machine.
	ProviderError, IgnoredFiles string
	// Survey is set if the autoscaler wants to know the pods on each machine.
	Survey     bool
	ReceivedAt time.Time

	// Arrivals has, for each offering with a known stock, when one of its machines has last stopped being upcoming.
	Arrivals  map[string]time.Time
	namesHash string
	// invalid are the Offerings that are those of an earlier message, and so include no later launch.
	invalid map[string]bool
}

// Machine is a machine whose node is upcoming.
type Machine struct {
	ID, NodeName string
	Spec         fleetv1alpha1.UpcomingNodeSpec
	Status       fleetv1alpha1.UpcomingNodeStatus
	// StartupDeadline is until when its node may wait for drivers and startup taints.
	StartupDeadline time.Time
	ownsHost        bool
}

// PhaseOrder ranks phases: the phase of an UpcomingNode never goes back. Ready and Failed are both final.
var PhaseOrder = map[fleetv1alpha1.UpcomingNodePhase]int{
	fleetv1alpha1.UpcomingNodeProvisioning: 1,
	fleetv1alpha1.UpcomingNodeLaunched:     2,
	fleetv1alpha1.UpcomingNodeRegistered:   3,
	fleetv1alpha1.UpcomingNodeReady:        4,
	fleetv1alpha1.UpcomingNodeFailed:       4,
}

// Verdict is the autoscaler's answer to a need.
type Verdict struct {
	State           plan.VerdictState
	Short           int32
	Reason, Nearest string
	Slowed          bool
	// Protected: protected pods of another cluster keep machines that the need would get.
	Protected bool
	// Stalled: the autoscaler does not serve the need, whatever capacity there is.
	Stalled bool
}

// NewState validates a message. problems are the errors of invalid entries, which are ignored. If the previous state has a valid entry of
// that machine or offering, it is kept, so that an invalid entry deletes no object. before may be nil.
func NewState(msg *fleetpb.FeedState, before *State, now time.Time) (s *State, problems []error) {
	before = cmp.Or(before, &State{})
	s = &State{
		Machines: map[string]*Machine{}, byProviderID: map[string]*Machine{}, byNodeName: map[string]*Machine{},
		Offerings: map[string]*fleetv1alpha1.AvailableCapacitySpec{}, Verdicts: map[string]Verdict{}, Answered: map[string]int32{},
		Retiring: convert.MachinesFromProto(msg), Survey: msg.GetSurvey(), ReceivedAt: now,
	}
	s.Drains, problems = convert.FeedFromProto(msg)
	s.Ended = sets.New(msg.GetEnded()...).Delete("")
	s.ProviderError = operator.Truncate(cmp.Or(msg.GetPrivateProviderError(), msg.GetProviderError()))
	s.IgnoredFiles = operator.Truncate(msg.GetIgnoredFiles())
	s.Stays = staysFromProto(msg.GetStaying())
	check := func(kind string, index int, name string, err error) {
		if err != nil {
			problems = append(problems, fmt.Errorf("%s[%d] (%q): %w", kind, index, name, err))
		}
	}
	for i, m := range msg.GetMachines() {
		known, err := machineFromProto(m, msg.GetShapes())
		check("machines", i, m.GetId(), err)
		known = cmp.Or(known, before.Machines[m.GetId()])
		if known != nil {
			s.add(known)
		}
	}
	pools := map[string][]byte{}
	for i, t := range msg.GetDeviceTemplates() {
		err := checkTemplate(t, before.DeviceTemplates)
		check("device_templates", i, t.GetId(), err)
		if err == nil {
			s.DeviceTemplates = append(s.DeviceTemplates, t)
			pools[t.GetId()] = t.GetPools()
		}
	}
	for i, o := range msg.GetOfferings() {
		spec, err := offeringFromProto(o, msg.GetShapes(), pools[o.GetDeviceTemplate()])
		check("offerings", i, o.GetName(), err)
		spec = cmp.Or(spec, before.Offerings[o.GetName()])
		if spec != nil {
			s.Offerings[o.GetName()] = spec
			s.Summarized = s.Summarized || spec.Summarizes > 0
			s.DryRun = s.DryRun || spec.DryRun
		}
	}
	for _, v := range msg.GetVerdicts() {
		s.Verdicts[v.GetNeedId()] = Verdict{
			State:     plan.VerdictState(v.GetState()),
			Short:     v.GetShort(),
			Reason:    v.GetReason(),
			Nearest:   v.GetNearestOffering(),
			Slowed:    v.GetSlowed(),
			Protected: v.GetProtected(),
			Stalled:   v.GetStalled(),
		}
		if !v.GetStalled() {
			s.Answered[v.GetNeedId()] += v.GetMet() + v.GetInFlight() + v.GetShort()
		}
	}
	return s, problems
}

// checkTemplate reads a template, unless it is among the valid ones.
func checkTemplate(t *fleetpb.DeviceTemplate, valid []*fleetpb.DeviceTemplate) error {
	if slices.ContainsFunc(valid, func(known *fleetpb.DeviceTemplate) bool { return bytes.Equal(known.GetPools(), t.GetPools()) }) {
		return nil
	}
	_, err := devices.Unpack(t.GetPools())
	return err
}

func joined(messages []string) error { return errors.New(strings.Join(messages, "; ")) }

// shapeAt returns the content of a shape, which machines and offerings refer to by its index.
func shapeAt(shapes []*fleetpb.NodeShape, index int32) (spec fleetv1alpha1.UpcomingNodeSpec, err error) {
	if index < 0 || int(index) >= len(shapes) {
		return spec, fmt.Errorf("shape: index %d is outside of the %d shapes", index, len(shapes))
	}
	shape := shapes[index]
	parsed, err := capacity.ParseResources(shape.GetResources())
	if err == nil {
		spec.Taints, err = wire.TaintsFromProto(shape.GetTaints())
	}
	if err != nil {
		return spec, fmt.Errorf("shape: %w", err)
	}
	spec.Labels = maps.Clone(shape.GetLabels())
	spec.Resources = fleetv1alpha1.ResourceList(parsed.List())
	return spec, nil
}

// maxPlan is the longest plan that the CRD of UpcomingNode allows.
const maxPlan = 1024

func machineFromProto(m *fleetpb.UpcomingMachine, shapes []*fleetpb.NodeShape) (*Machine, error) {
	if errs := validation.IsDNS1123Label(m.GetId()); len(errs) > 0 {
		return nil, fmt.Errorf("id: %w", joined(errs))
	}
	phase := fleetv1alpha1.UpcomingNodePhase(m.GetPhase())
	if _, known := PhaseOrder[phase]; !known {
		return nil, fmt.Errorf("phase: %q is unknown", m.GetPhase())
	}
	spec, err := shapeAt(shapes, m.GetShape())
	if err != nil {
		return nil, err
	}
	if len(m.GetLabels()) > 0 {
		spec.Labels = labels.Merge(spec.Labels, m.GetLabels())
	}
	if n := len(m.GetPlan()); n > 0 && n <= maxPlan { // the node is useful without its plan, too
		spec.Plan = maps.Clone(m.GetPlan())
	}
	return &Machine{ID: m.GetId(), NodeName: m.GetNodeName(), Spec: spec, Status: fleetv1alpha1.UpcomingNodeStatus{
		Phase: phase, ProviderID: m.GetProviderId(), Message: operator.Truncate(cmp.Or(m.GetPrivateMessage(), m.GetMessage())),
		ProvisioningStartTime: timeOf(m.GetProvisioningStartTime()), EstimatedReadyTime: timeOf(m.GetEstimatedReadyTime()),
	}, StartupDeadline: m.GetStartupDeadline().AsTime(), ownsHost: m.GetOwnsHost()}, nil
}

// timeOf returns a time in whole seconds, as Kubernetes stores it: fractions would always differ from the stored object.
func timeOf(t *timestamppb.Timestamp) *metav1.Time {
	if !t.IsValid() {
		return nil
	}
	return &metav1.Time{Time: t.AsTime().Truncate(time.Second)}
}

// limitsFromProto converts the first limits of an offering, which are the tightest.
func limitsFromProto(rows []*fleetpb.OfferingLimit) (limits []fleetv1alpha1.OfferingLimit, err error) {
	isAmount := func(v float64) bool { return v >= 0 && !math.IsInf(v, 0) }
	for _, row := range rows[:min(len(rows), fleetv1alpha1.MaxOfferingLimits)] {
		if !isAmount(row.GetLeft()) || !isAmount(row.GetPerNode()) || row.GetExempt() < 0 {
			return nil, fmt.Errorf("limits: %q: left, per_node and exempt must be numbers that are not negative", row.GetName())
		}
		limit := wire.LimitFromProto(row)
		limit.Name = operator.Truncate(limit.Name)
		limits = append(limits, limit)
	}
	return limits, nil
}

func offeringFromProto(o *fleetpb.Offering, shapes []*fleetpb.NodeShape, pools []byte) (*fleetv1alpha1.AvailableCapacitySpec, error) {
	if errs := validation.IsDNS1123Subdomain(o.GetName()); len(errs) > 0 {
		return nil, fmt.Errorf("name: %w", joined(errs))
	}
	shape, err := shapeAt(shapes, o.GetShape())
	if err != nil {
		return nil, err
	}
	availability := fleetv1alpha1.Availability(o.GetAvailability())
	switch availability {
	case fleetv1alpha1.AvailabilityHigh, fleetv1alpha1.AvailabilityMedium, fleetv1alpha1.AvailabilityLow,
		fleetv1alpha1.AvailabilityNone:
	default:
		return nil, fmt.Errorf("availability: %q is unknown", o.GetAvailability())
	}
	stock := fleetv1alpha1.Stock(o.GetStock())
	switch stock {
	case "", fleetv1alpha1.StockExact, fleetv1alpha1.StockRounded, fleetv1alpha1.StockUnknown:
	default:
		return nil, fmt.Errorf("stock: %q: must be Exact, Rounded or Unknown", stock)
	}
	if cost := o.GetCost(); math.IsNaN(cost) || math.IsInf(cost, 0) || cost < 0 {
		return nil, fmt.Errorf("cost: %v: must be a number that is not negative", cost)
	}
	profile := podneeds.Profile{Requirements: wire.RequirementsFromProto(o.GetRequirements())}
	if err := profile.Check(); err != nil {
		return nil, err
	}
	limits, err := limitsFromProto(o.GetLimits())
	if err != nil {
		return nil, err
	}
	spec := &fleetv1alpha1.AvailableCapacitySpec{
		Limits:                     limits,
		Requirements:               profile.RequestSpec().Requirements,
		OptionalLabels:             o.GetOptionalLabels(),
		Summarizes:                 max(o.GetSummarizes(), 0),
		Resources:                  shape.Resources,
		AvailableCount:             max(o.GetAvailableCount(), 0),
		Availability:               availability,
		Stock:                      stock,
		Cost:                       o.GetCost(),
		SupportsAtomicProvisioning: o.GetSupportsAtomicProvisioning(),
		DryRun:                     o.GetDryRun(),
		NodeTemplate:               fleetv1alpha1.NodeTemplate{Labels: shape.Labels, Taints: shape.Taints, Devices: pools},
	}
	if d := o.GetEstimatedProvisioningTime(); d.IsValid() && d.AsDuration() > 0 {
		spec.EstimatedProvisioningTime = &metav1.Duration{Duration: d.AsDuration()}
	}
	return spec, nil
}
