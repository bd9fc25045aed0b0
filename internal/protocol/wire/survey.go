package wire

import (
	"fmt"
	"math"

	pb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// SurveyToProto converts a survey.
func SurveyToProto(s podneeds.Survey) []*pb.MachinePods {
	out := StandingToProto(s.Pods)
	for _, m := range out {
		m.Unprotected = s.Unprotected[m.Machine]
		m.Local = s.Local[m.Machine]
		m.Jobs = s.Jobs[m.Machine]
		m.Transient = s.Transient[m.Machine]
		m.OldestJob = s.OldestJob[m.Machine]
		m.Replicas = s.Replicas[m.Machine]
		m.Degraded = s.Degraded[m.Machine]
		m.Indispensable = s.Indispensable[m.Machine]
		if weight, weighed := s.EvictionWeights[m.Machine]; weighed {
			m.EvictionWeight = &weight
		}
	}
	return out
}

// maxMachineWeight is more than the pods of any machine weigh, and small enough that sums are finite.
const maxMachineWeight = 1e15

// SurveyFromProto is the inverse of SurveyToProto. Errors name the field and the value.
func SurveyFromProto(in []*pb.MachinePods) (s podneeds.Survey, err error) {
	if s.Pods, err = StandingFromProto(in); err != nil {
		return s, err
	}
	for i, m := range in {
		if weight := m.GetEvictionWeight(); math.IsNaN(weight) || weight < 0 || weight > maxMachineWeight {
			return podneeds.Survey{}, fmt.Errorf("standing[%d].eviction_weight: %v: must be from 0 to %v", i, weight, maxMachineWeight)
		}
		withoutID := m.GetPods()[""]
		unprotected := m.GetUnprotected()
		protected := withoutID - unprotected
		if unprotected < 0 || unprotected > withoutID {
			return podneeds.Survey{}, fmt.Errorf("standing[%d].unprotected: %d: must be from 0 to the %d pods under the empty id", i, unprotected, withoutID)
		}
		if n := m.GetJobs(); n < 0 || n > unprotected {
			return podneeds.Survey{}, fmt.Errorf("standing[%d].jobs: %d: must be from 0 to the %d unprotected pods", i, n, unprotected)
		}
		if n := m.GetTransient(); n < 0 || n > protected {
			return podneeds.Survey{}, fmt.Errorf("standing[%d].transient: %d: must be from 0 to the %d protected pods", i, n, protected)
		}
		if n := m.GetLocal(); n < 0 {
			return podneeds.Survey{}, fmt.Errorf("standing[%d].local: %d: must not be negative", i, n)
		}
		if n := m.GetDegraded(); n < 0 || n > protected {
			return podneeds.Survey{}, fmt.Errorf("standing[%d].degraded: %d: must be from 0 to the %d protected pods", i, n, protected)
		}
		if n := m.GetIndispensable(); n < 0 {
			return podneeds.Survey{}, fmt.Errorf("standing[%d].indispensable: %d: must not be negative", i, n)
		}
		if at := m.GetOldestJob(); at < 0 {
			return podneeds.Survey{}, fmt.Errorf("standing[%d].oldest_job: %d: must not be negative", i, at)
		}
		if m.GetOldestJob() > 0 {
			put(&s.OldestJob, m.GetMachine(), m.GetOldestJob())
		}
		if len(m.GetReplicas()) > 0 {
			put(&s.Replicas, m.GetMachine(), m.GetReplicas())
		}
		if m.GetDegraded() > 0 {
			put(&s.Degraded, m.GetMachine(), m.GetDegraded())
		}
		if m.GetIndispensable() > 0 {
			put(&s.Indispensable, m.GetMachine(), m.GetIndispensable())
		}
		if m.GetLocal() > 0 {
			put(&s.Local, m.GetMachine(), m.GetLocal())
		}
		if m.GetTransient() > 0 {
			put(&s.Transient, m.GetMachine(), m.GetTransient())
		}
		if m.GetJobs() > 0 {
			put(&s.Jobs, m.GetMachine(), m.GetJobs())
		}
		if m != nil && m.EvictionWeight != nil {
			put(&s.EvictionWeights, m.GetMachine(), m.GetEvictionWeight())
		}
		if m.GetUnprotected() > 0 {
			put(&s.Unprotected, m.GetMachine(), m.GetUnprotected())
		}
	}
	return s, nil
}
