package engine

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func TestEarlierIDsIncludeThoseOfEachRelease(t *testing.T) {
	const (
		zone = corev1.LabelTopologyZone
		host = corev1.LabelHostname
	)
	pod := builders.Pod("ns", "p").Label("app", "web").HostPort(80).Spread(zone, 1, corev1.DoNotSchedule).PrefersApart(host, "app", "web").
		PodAffinity(zone, "app", "cache").PodAntiAffinity(host, "app", "db").Obj()
	p := podneeds.ProfileOfPod(pod)
	spread := []podneeds.Spread{{TopologyKey: zone, MaxSkew: 1, WhenUnsatisfiable: corev1.DoNotSchedule}}
	for release, earlier := range map[string]podneeds.Profile{
		"b39c076": {Resources: p.Resources, Spread: spread},
		"afa68fa": {Resources: p.Resources, Spread: spread, AntiAffinity: p.AntiAffinity},
	} {
		if !slices.Contains(earlierIDs(p), earlier.ID()) {
			t.Errorf("the ID of release %s is missing", release)
		}
	}
	if ids := earlierIDs(podneeds.Profile{Exclusions: []podneeds.Exclusion{{Offerings: []string{"m"}}}}); len(ids) > 0 {
		t.Errorf("a need with exclusions inherits the places of %v, which may be refused", ids)
	}
}

func TestANeedWithAnOrderOfTermsHasItsIDWithoutOne(t *testing.T) {
	terms := [][]capacity.Requirement{{oneOf("disk", "ssd")}, {oneOf("disk", "hdd")}}
	released := podneeds.Profile{Requirements: terms[0], Alternatives: terms[1:], Preferences: terms[:1], Devices: &podneeds.DeviceClaims{ID: "claims"}}
	p := released
	p.OrderedTerms = terms
	p.LighterPreferences = []podneeds.Preference{{Weight: 1, Requirements: terms[1]}}
	if !slices.Contains(earlierIDs(p), released.ID()) {
		t.Errorf("the earlier IDs %v lack %s", earlierIDs(p), released.ID())
	}
}
