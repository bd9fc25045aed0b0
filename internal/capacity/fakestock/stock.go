// Package fakestock has the stock of a simulated cloud, which only a failed launch reveals. The engine never reads it. Start reading at Stock.
package fakestock

import (
	"fmt"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
)

// Stock is how many machines can exist, by offering and domain. A domain without an entry has any number.
type Stock map[string]map[string]int32

// From returns the hidden stock of offerings. Each offering has a map.
func From(offerings []configv1alpha1.Offering) Stock {
	s := Stock{}
	for _, o := range offerings {
		s[o.Name] = map[string]int32{}
		for _, d := range o.Domains {
			if d.HiddenStock != nil {
				s[o.Name][d.Name] = *d.HiddenStock
			}
		}
	}
	return s
}

// Refusal returns why a pool cannot have so many machines; empty if it can. Like a cloud, it does not tell the number.
func (s Stock) Refusal(offering, domain string, machines int32) string {
	if most, limited := s[offering][domain]; limited && machines > most {
		return fmt.Sprintf("insufficient capacity: the simulated cloud has no more %s in %s", offering, domain)
	}
	return ""
}
