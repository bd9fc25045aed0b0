package simulation

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
)

// This file stands for the part of the manager that shows the feed as objects.

// confirmPeriod is how often a count is confirmed.
const confirmPeriod = 30 * time.Second

// restart lets a new manager count the messages.
func (f *fleet) restart(offerings []*offering) {
	f.session++
	f.sequence = 1
	f.needs = map[types.UID]string{}
	for _, m := range f.machines {
		m.listed = 1
	}
	for _, o := range offerings {
		o.counted = 1
	}
}

func (s *site) mirror() {
	if time.Now().Before(s.fleet.silentUntil) {
		return
	}
	for _, o := range s.offerings {
		s.mirrorOffering(o)
	}
	upcoming := slices.DeleteFunc(slices.Clone(s.fleet.machines), func(m *machine) bool { return m.state != launched && m.state != failed })
	for _, m := range upcoming {
		s.mirrorMachine(m)
	}
	for _, u := range all[*fleetv1alpha1.UpcomingNode](s.server, "") {
		if !slices.ContainsFunc(upcoming, func(m *machine) bool { return m.id == u.Name }) {
			s.remove(u)
		}
	}
}

func (s *site) mirrorOffering(o *offering) {
	var racks []string
	for rack := range o.racks {
		racks = append(racks, rackName(rack))
	}
	ac := builders.AvailableCapacity(o.name, 0).Label(labelType, o.name).Requires(fleetv1alpha1.LabelRack, corev1.NodeSelectorOpIn, racks...).
		Resources(gpu, strconv.Itoa(gpusPerNode), "pods", "110").Obj()
	ac.Labels = map[string]string{fleetv1alpha1.LabelManagedBy: fleetv1alpha1.ManagedByManager}
	ac.Spec.SupportsAtomicProvisioning = o.atomic
	ac.Spec.EstimatedProvisioningTime = &metav1.Duration{Duration: o.boot}
	s.count(o, &ac.Spec)
	s.addFields(&ac.Spec, `{"position": {"session": "%d", "sequence": %d}, "namesHash": %q}`, s.fleet.session, o.counted, s.namesHash())
	if old, exists := s.live.versionOf(ac).(*fleetv1alpha1.AvailableCapacity); exists {
		ac.ObjectMeta = old.ObjectMeta
		ac.Status = *old.Status.DeepCopy()
	}
	if ac.Status.ObservedTime == nil || time.Since(ac.Status.ObservedTime.Time) >= confirmPeriod || o.arrival.Equal(time.Now()) {
		ac.Status.ObservedTime = new(metav1.Now())
		leaving := slices.DeleteFunc(slices.Clone(s.fleet.machines), func(m *machine) bool { return m.state != terminating })
		s.addFields(&ac.Status, `{"terminating": %d}`, len(leaving))
	}
	s.ensure(ac)
}

func (s *site) count(o *offering, spec *fleetv1alpha1.AvailableCapacitySpec) {
	spec.Stock = fleetv1alpha1.StockExact
	spec.Availability = fleetv1alpha1.AvailabilityHigh
	for rack := range o.racks {
		spec.AvailableCount += int32(s.fleet.left(o, rack))
	}
	switch {
	case o.stock == fleetv1alpha1.StockRounded && spec.AvailableCount >= 8:
		spec.Stock = o.stock
		spec.AvailableCount &^= 1
	case o.stock == fleetv1alpha1.StockUnknown:
		spec.Stock = o.stock
		spec.Availability = fleetv1alpha1.AvailabilityMedium
		spec.AvailableCount = 1000
	}
	if spec.AvailableCount == 0 || time.Now().Before(o.soldOutUntil) {
		spec.Availability = fleetv1alpha1.AvailabilityNone
		spec.AvailableCount = 0
	}
}

func (s *site) mirrorMachine(m *machine) {
	u := builders.UpcomingNode(m.id).Resources(gpu, strconv.Itoa(gpusPerNode), "pods", "110").Phase(fleetv1alpha1.UpcomingNodeLaunched).Obj()
	u.Spec.Labels = map[string]string{labelType: m.offering.name, fleetv1alpha1.LabelRack: rackName(m.rack)}
	u.Spec.Plan = m.plan
	s.addFields(&u.Spec, `{"position": {"session": "%d", "sequence": %d}}`, s.fleet.session, m.listed)
	if m.state == failed {
		u.Status.Phase = fleetv1alpha1.UpcomingNodeFailed
	}
	if old, exists := s.live.versionOf(u).(*fleetv1alpha1.UpcomingNode); exists {
		u.ObjectMeta = old.ObjectMeta
	}
	s.ensure(u)
}

// addFields sets the fields for the order of the feed. They are JSON, as a commit that hack/compare builds may not have them.
func (s *site) addFields(to any, format string, args ...any) {
	if !s.unordered {
		utilruntime.Must(json.Unmarshal(fmt.Appendf(nil, format, args...), to))
	}
}

func (s *site) namesHash() string {
	var names []string
	for _, o := range s.offerings {
		names = append(names, o.name)
	}
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(strings.Join(names, ","))))
}
