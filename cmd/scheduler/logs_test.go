package main

import (
	"context"
	"encoding/json"
	"strings"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"
)

func TestLogsAreJSONOnRequest(t *testing.T) {
	c, ns := newClient(t)
	addNode(t, c, "logged", "2")
	p := startScheduler(t, configFile(t, "manifests/chart/config/scheduler.yaml"), "--logging-format=json")
	defer p.stop(t)
	fits := pod(ns, "fits", "1")
	create(t, c, fits)
	eventually(t, p, "the scheduler logs the binding", func(ctx context.Context) (bool, error) {
		err := c.Get(ctx, client.ObjectKeyFromObject(fits), fits)
		return fits.Spec.NodeName != "" && strings.Contains(p.out.String(), "Successfully bound pod to node"), err
	})
	for line := range strings.Lines(p.out.String()) {
		if strings.HasSuffix(line, "\n") && !json.Valid([]byte(line)) {
			t.Errorf("a line of the log is not JSON: %s", line)
		}
	}
}
