package store

import (
	"encoding/json"
	"fmt"
	"slices"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/protocol/wire"
)

// content is a record or a roll-up that has to be saved.
type content interface {
	// complete returns its JSON text.
	complete() ([]byte, error)
	// document returns the same as lines. For allTexts, see list.addTo.
	document(c *cache, allTexts bool) (document, error)
}

// cache has the long lists of a record or of a roll-up.
type cache struct {
	shapes   listCache[checkpoint.Shape]
	machines listCache[checkpoint.Fingerprint]
	needs    listCache[*fleetpb.CapacityNeed]
}

var (
	shapeList = list[checkpoint.Shape, checkpoint.Shape]{
		field:       "shapes",
		key:         func(s *checkpoint.Shape) string { return s.Offering },
		fingerprint: itself[checkpoint.Shape],
		same:        func(a, b checkpoint.Shape) bool { return checkpoint.SameShape(&a, &b) },
		encode:      func(s *checkpoint.Shape) ([]byte, error) { return json.Marshal(s) },
	}
	machineList = list[checkpoint.Machine, checkpoint.Fingerprint]{
		field:       "machines",
		key:         func(m *checkpoint.Machine) string { return m.ID },
		fingerprint: checkpoint.FingerprintOf,
		same:        checkpoint.Fingerprint.Same,
		encode:      checkpoint.EncodeMachine,
	}
	needList = list[*fleetpb.CapacityNeed, *fleetpb.CapacityNeed]{
		field:       "needs",
		key:         func(n **fleetpb.CapacityNeed) string { return (*n).GetId() },
		fingerprint: itself[*fleetpb.CapacityNeed],
		same:        func(a, b *fleetpb.CapacityNeed) bool { return a == b || proto.Equal(a, b) },
		encode:      func(n **fleetpb.CapacityNeed) ([]byte, error) { return protojson.Marshal(*n) },
	}
)

func itself[T any](item *T) T { return *item }

type recordContent struct{ *checkpoint.Record }

func (r recordContent) complete() ([]byte, error) { return json.Marshal(r.Record) }

func (r recordContent) document(c *cache, allTexts bool) (document, error) {
	rest := *r.Record
	rest.Shapes = nil
	rest.Machines = nil
	text, err := json.Marshal(&rest)
	if err != nil {
		return nil, err
	}
	d, err := openDocument(text)
	if err != nil {
		return nil, err
	}
	if err := shapeList.addTo(&d, r.Shapes, &c.shapes, allTexts); err != nil {
		return nil, err
	}
	if err := machineList.addTo(&d, r.Machines, &c.machines, allTexts); err != nil {
		return nil, err
	}
	d.add("}")
	return d, nil
}

// rollUpContent is a roll-up without its survey.
type rollUpContent struct{ *rollups.RollUp }

// rollUpExtras are the fields that a stored roll-up has besides those of the message.
type rollUpExtras struct {
	SurveyOmitted bool `json:"surveyOmitted"`
}

func (r rollUpContent) complete() ([]byte, error) { return r.encode(r.WithoutSurvey()) }

func (r rollUpContent) document(c *cache, allTexts bool) (document, error) {
	rest := r.WithoutSurvey()
	rest.Needs = nil
	text, err := r.encode(rest)
	if err != nil {
		return nil, err
	}
	d, err := openDocument(text)
	if err != nil {
		return nil, err
	}
	if err := needList.addTo(&d, r.Message.GetNeeds(), &c.needs, allTexts); err != nil {
		return nil, err
	}
	d.add("}")
	return d, nil
}

// encode returns a message with the rollUpExtras.
func (r rollUpContent) encode(m *fleetpb.ClusterCapacityNeeds) ([]byte, error) {
	text, err := protojson.Marshal(m)
	if err != nil || (len(r.Standing) == 0 && !r.SurveyOmitted) {
		return text, err
	}
	return slices.Concat([]byte(`{"surveyOmitted":true,`), text[len("{"):]), nil
}

// DecodeRollUp reads the stored roll-up of a cluster.
func DecodeRollUp(cluster string, data []byte) (*rollups.RollUp, error) {
	var stored fleetpb.ClusterCapacityNeeds
	// Ignore unknown fields of later versions: the next roll-up replaces this one. Only the successors are more than a copy.
	if err := (protojson.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(data, &stored); err != nil {
		return nil, err
	}
	if stored.GetClusterId() != cluster {
		return nil, fmt.Errorf("clusterId: %q: must be %q", stored.GetClusterId(), cluster)
	}
	var extras rollUpExtras
	if err := json.Unmarshal(data, &extras); err != nil {
		return nil, err
	}
	r, err := validPart(&stored)
	if err == nil && extras.SurveyOmitted {
		r.SurveyOmitted = true
	}
	return r, err
}

// validPart converts a stored message.
func validPart(stored *fleetpb.ClusterCapacityNeeds) (*rollups.RollUp, error) {
	if r, err := rollups.RollUpFromProto(stored); err == nil {
		return r, nil
	}
	// It was stored by a version with higher limits. The machines of the valid needs keep their plans, and nothing is reclaimed from the
	// cluster before its next roll-up.
	stored.Needs = slices.DeleteFunc(stored.Needs, func(n *fleetpb.CapacityNeed) bool {
		_, err := wire.NeedFromProto(n)
		return err != nil
	})
	stored.Daemons = slices.DeleteFunc(stored.Daemons, func(d *fleetpb.DaemonOverhead) bool {
		_, err := wire.DaemonFromProto(d)
		return err != nil
	})
	if r, err := rollups.RollUpFromProto(stored); err == nil {
		return r, nil
	}
	stored.Needs = nil
	stored.Daemons = nil
	stored.Quotas = nil
	return rollups.RollUpFromProto(stored)
}
