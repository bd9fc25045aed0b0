package main

import (
	"strings"
	"testing"

	"github.com/drover-sh/drover/internal/base/terminal"
)

func TestTextOfTheInputCannotControlTheTerminal(t *testing.T) {
	const manifests = `
{apiVersion: example.com/v1, kind: TEXT, metadata: {name: TEXT}}
---
apiVersion: v1
kind: Pod
metadata: {name: web, ownerReferences: [{apiVersion: example.com/v1, kind: Thing, name: TEXT, uid: "1", controller: true}]}
spec:
  containers: [{name: c, resources: {requests: {cpu: "1"}}}]
  volumes: [{name: v, persistentVolumeClaim: {claimName: TEXT}}]
`
	input := strings.ReplaceAll(manifests, "TEXT", `"x\e[31m\r\nforged\t\u009b\u202e"`)
	for _, output := range []string{"", "json", "html", "scenario"} {
		var out strings.Builder
		command := newSimulate()
		command.SetArgs([]string{"-f", "-", "--output=" + output})
		command.SetIn(strings.NewReader(input))
		command.SetOut(&out)
		command.SetErr(&out)
		if err := command.ExecuteContext(t.Context()); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(out.String(), "forged") {
			t.Errorf("-o %s does not show the text", output)
		}
		for line := range strings.SplitSeq(out.String(), "\n") {
			if output == "html" {
				line = " " + strings.ReplaceAll(line, "\t", "") // a browser ignores the layout
			}
			if !terminal.IsSafe(line) || strings.HasPrefix(line, "forged") {
				t.Errorf("-o %s has the line %q", output, line)
			}
		}
	}
}
