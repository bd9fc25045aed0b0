package churn_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/drover-sh/drover/bench/internal/churn"
)

func TestANameAloneSelectsAllOfItsSettings(t *testing.T) {
	for entries, want := range map[string]string{
		"karpenter-balanced,drover": "[drover/defaults karpenter-balanced/thrifty drover/thrifty]",
		"drover/thrifty":            "[drover/thrifty]",
		"drover/thrifty,drover":     "[drover/defaults drover/thrifty]",
	} {
		got, err := churn.ParseSides(strings.Split(entries, ","))
		if err != nil || fmt.Sprint(got) != want {
			t.Errorf("%s: got %v and error %v, want %s", entries, got, err, want)
		}
	}
}

func TestSettingsThatASideDoesNotHaveAreRefused(t *testing.T) {
	for _, entry := range []string{"drover/", "drover/cheap", "karpenter-balanced/defaults"} {
		if _, err := churn.ParseSides([]string{entry}); err == nil {
			t.Errorf("%s: got no error", entry)
		}
	}
}
