package main

import (
	"testing"
	"time"
)

func TestTenTimesTheInputMayCostTwelveTimesAsMuch(t *testing.T) {
	usual := row{part: "plan", own: usage{CPU: time.Second, Peak: 100}}
	for name, c := range map[string]struct {
		large usage
		fails bool
	}{
		"twelve times": {large: usage{CPU: 12 * time.Second, Peak: 1200}},
		"more time":    {large: usage{CPU: 13 * time.Second, Peak: 100}, fails: true},
		"more memory":  {large: usage{CPU: time.Second, Peak: 1300}, fails: true},
	} {
		results := &table{rows: []row{usual, {part: "plan", own: c.large}}}
		if err := results.checkGrowth(); (err != nil) != c.fails {
			t.Errorf("%s: got the error %v", name, err)
		}
	}
}
