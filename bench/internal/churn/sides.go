package churn

import (
	"fmt"
	"slices"
	"strings"
)

// The names of the sides that run by default.
const (
	Karpenter         = "karpenter"
	KarpenterBalanced = "karpenter-balanced"
	Drover            = "drover"
	DroverNodePool    = "drover-nodepool"
)

// Settings says how an autoscaler is configured. Only sides with the same settings are compared.
type Settings string

const (
	// Defaults are those of Karpenter's NodePool and of Drover's chart.
	Defaults Settings = "defaults"
	// Thrifty are the documented settings for the lowest bill.
	Thrifty Settings = "thrifty"
)

// Side is an autoscaler with its settings.
type Side struct {
	Name     string
	Settings Settings
}

func (s Side) String() string { return s.Name + "/" + string(s.Settings) }

// IsDrover reports whether Drover plans the nodes.
func (s Side) IsDrover() bool { return strings.HasPrefix(s.Name, Drover) }

// ParseSides reads entries such as "drover/thrifty". A name alone selects all of its settings. The sides with defaults come first.
func ParseSides(entries []string) ([]Side, error) {
	var sides []Side
	for _, entry := range entries {
		name, settings, hasSettings := strings.Cut(entry, "/")
		selected := settingsOf(name)
		if hasSettings {
			if !slices.Contains(selected, Settings(settings)) {
				return nil, fmt.Errorf("side %q: the settings must be one of %v", entry, selected)
			}
			selected = []Settings{Settings(settings)}
		}
		for _, s := range selected {
			side := Side{Name: name, Settings: s}
			if !slices.Contains(sides, side) {
				sides = append(sides, side)
			}
		}
	}
	slices.SortStableFunc(sides, func(a, b Side) int { return strings.Compare(string(a.Settings), string(b.Settings)) })
	return sides, nil
}

func settingsOf(name string) []Settings {
	if name == KarpenterBalanced {
		return []Settings{Thrifty}
	}
	return []Settings{Defaults, Thrifty}
}
