package main

import (
	"strings"
	"testing"
	"time"
)

func TestTheProgressLineChangesOnceASecondAndIsErased(t *testing.T) {
	var out strings.Builder
	line := &progressLine{out: &out, total: 10 * time.Hour}
	line.show(line.started.Add(900*time.Millisecond), time.Minute)
	line.clear()
	if out.Len() > 0 {
		t.Errorf("a short run shows %q", out.String())
	}
	line.show(line.started.Add(1100*time.Millisecond), time.Hour)
	line.show(line.started.Add(1900*time.Millisecond), 2*time.Hour)
	line.show(line.started.Add(2*time.Second), 5*time.Hour)
	line.clear()
	want := eraseLine + "simulated 1h0m0s of 10h0m0s (10%) in 1s" + eraseLine + "simulated 5h0m0s of 10h0m0s (50%) in 2s" + eraseLine
	if out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}

func TestTheOutputIsTextJSONOrHTML(t *testing.T) {
	const scenario = `{until: 1m, offerings: [{name: small, allocatable: {cpu: "2"}, domains: [{name: a, stock: 1}]}], clusters: [{id: a}]}`
	for output, want := range map[string]string{
		"": "CLUSTER ", "json": `{"pending":0,`, "html": "<!DOCTYPE html>", "svg": `--output: "svg": must be json, html, scenario or empty`,
	} {
		var out strings.Builder
		command := newSimulate()
		command.SetArgs([]string{"-f", "-", "--output=" + output})
		command.SetIn(strings.NewReader(scenario))
		command.SetOut(&out)
		if err := command.ExecuteContext(t.Context()); err != nil {
			out.WriteString(err.Error())
		}
		if !strings.HasPrefix(out.String(), want) {
			t.Errorf("-o %s: got %.80q, want it to begin with %q", output, out.String(), want)
		}
	}
}
