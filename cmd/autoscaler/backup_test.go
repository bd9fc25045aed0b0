package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/autoscaler/store"
)

func runState(t *testing.T, input string, args ...string) (output, messages string, err error) {
	var stdout, stderr bytes.Buffer
	command := newState()
	command.SetArgs(args)
	command.SetIn(strings.NewReader(input))
	command.SetOut(&stdout)
	command.SetErr(&stderr)
	err = command.ExecuteContext(t.Context())
	return stdout.String(), stderr.String(), err
}

func putFile(t *testing.T, dir, name, content string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestTheStateCommandsWorkWhileTheAutoscalerHasTheDirectory(t *testing.T) {
	const record = "v1/machines/east.json"
	dir := t.TempDir()
	config := putFile(t, t.TempDir(), "autoscaler.yaml", fmt.Sprintf(`apiVersion: config.drover.sh/v1alpha1
kind: AutoscalerConfiguration
state: file://%s
tls: {insecure: true}
provider: {kwok: {offeringsFile: offerings.yaml, clusters: [{id: east}]}}`, dir))
	state, err := store.Open(t.Context(), "file://"+dir)
	if err != nil {
		t.Fatal(err)
	}
	defer state.Close()
	if err := state.SaveRecord(t.Context(), &checkpoint.Record{Version: 1, Cluster: "east"}); err != nil {
		t.Fatal(err)
	}
	backup, _, err := runState(t, "", "backup", "--config", config)
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		command, verb string
		records       int
	}{{"restore", "restored", 1}, {"remove-damaged", "removed", 0}} {
		putFile(t, dir, record, "{")
		if _, messages, err := runState(t, backup, step.command, "--config", config); err != nil || messages != step.verb+" "+record+"\n" {
			t.Errorf("%s prints %q, with the error %v", step.command, messages, err)
		}
		if saved, err := state.Load(t.Context(), nil); err != nil || len(saved.Corrupt) > 0 || len(saved.Records) != step.records {
			t.Errorf("after %s, loaded %+v (%v), want %d records", step.command, saved, err, step.records)
		}
	}
}

func TestTheStateCommandsRefuseMistakes(t *testing.T) {
	moved := t.TempDir()
	putFile(t, moved, "drover-moved-to", "file:///elsewhere")
	for want, args := range map[string][]string{
		`unknown command "bakup"`: {"bakup"},
		"in memory":               {"restore", "--state", "mem://"},
		"it was moved":            {"remove-damaged", "--state", "file://" + moved},
		"no record":               {"backup", "--state", "file://" + t.TempDir()},
		`no cluster "west"`:       {"backup", "--state", "file://" + t.TempDir(), "--cluster", "west"},
		"[config state]":          {"backup", "--state", "mem://", "--config", "autoscaler.yaml"},
	} {
		if _, _, err := runState(t, "", args...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: got the error %v, want %q", args, err, want)
		}
	}
}
