package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// stateWith returns a directory in which the clusters east and west have a machine each. east has last reported at a time, and west long ago.
func stateWith(t *testing.T, reportedAt time.Time) (dir string) {
	t.Helper()
	const record = `{"version":1,"cluster":%q,"shapes":[{"offering":"server","domain":"room-1"}],"machines":[{"id":"of-%[1]s","shape":0,"state":"Active"}]}`
	dir = t.TempDir()
	for _, folder := range []string{"v1/machines", "v1/rollups", "v1/contacts"} {
		if err := os.MkdirAll(filepath.Join(dir, folder), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for _, cluster := range []string{"east", "west"} {
		putFile(t, dir, "v1/machines/"+cluster+".json", fmt.Sprintf(record, cluster))
		putFile(t, dir, "v1/rollups/"+cluster+".json", fmt.Sprintf(`{"clusterId":%q,"timestamp":"2020-01-01T00:00:00Z"}`, cluster))
	}
	putFile(t, dir, "v1/contacts/autoscaler.json", fmt.Sprintf(`{"version":1,"silentAfterSeconds":3600,"reportedAt":{"east":%q}}`, reportedAt.Format(time.RFC3339)))
	return dir
}

func TestForgetShowsAndDeletesOnlyAClusterThatIsGone(t *testing.T) {
	const shown = "machine of-east: server in room-1, Active"
	for name, test := range map[string]struct {
		silentFor       time.Duration
		files           map[string]string
		flags           string
		output, refusal string
		forgets         bool
	}{
		"a silent cluster":   {silentFor: 2 * time.Hour, flags: "--cluster east", output: shown, forgets: true},
		"a dry run":          {silentFor: 2 * time.Hour, flags: "--cluster east --dry-run", output: shown},
		"a recent report":    {silentFor: 30 * time.Minute, flags: "--cluster west --cluster east", output: shown, refusal: `"east": it has reported lately`},
		"with --force":       {flags: "--cluster east --force", output: shown, forgets: true},
		"without a cluster":  {flags: "--force", refusal: "--cluster: required"},
		"a misspelt cluster": {flags: "--force --cluster east --cluster wset", refusal: `no cluster "wset"`},
		"a recent roll-up, and no contacts": {flags: "--cluster east", refusal: "reported lately", files: map[string]string{
			"v1/contacts/autoscaler.json": "{",
			"v1/rollups/east.json":        fmt.Sprintf(`{"clusterId":"east","timestamp":%q}`, time.Now().Add(time.Hour).Format(time.RFC3339))}},
		"a damaged record": {silentFor: 2 * time.Hour, flags: "--cluster east", output: "damaged object", forgets: true,
			files: map[string]string{"v1/machines/east.json": "{"}},
	} {
		t.Run(name, func(t *testing.T) {
			dir := stateWith(t, time.Now().Add(-test.silentFor))
			for name, content := range test.files {
				putFile(t, dir, name, content)
			}
			output, _, err := runState(t, "", append(strings.Fields("forget "+test.flags), "--state", "file://"+dir)...)
			if (err != nil) != (test.refusal != "") || !strings.Contains(fmt.Sprint(err), test.refusal) || !strings.Contains(output, test.output) {
				t.Errorf("it prints %q, with the error %v", output, err)
			}
			for file, want := range map[string]bool{
				"machines/east": !test.forgets, "rollups/east": !test.forgets, "forgotten/east": test.forgets, "machines/west": true, "rollups/west": true,
			} {
				if _, err := os.Stat(filepath.Join(dir, "v1", file+".json")); (err == nil) != want {
					t.Errorf("%s: %v, want that it exists: %t", file, err, want)
				}
			}
		})
	}
}

func TestARestoreUndoesForget(t *testing.T) {
	dir := stateWith(t, time.Time{})
	var backup string
	for _, command := range []string{"backup", "forget", "restore", "backup"} {
		output, _, err := runState(t, backup, command, "--cluster", "east", "--state", "file://"+dir)
		if err != nil {
			t.Fatalf("%s: %v", command, err)
		}
		if command == "backup" {
			backup = output
		}
	}
	if _, err := os.Stat(filepath.Join(dir, "v1/forgotten/east.json")); err == nil {
		t.Error("the autoscaler would forget the restored cluster")
	}
}

func TestARestoreNamesTheClustersThatItBringsBack(t *testing.T) {
	state := "--state=file://" + stateWith(t, time.Time{})
	backup, _, err := runState(t, "", "backup", state)
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := runState(t, "", "forget", "--cluster=east", state); err != nil {
		t.Fatal(err)
	}
	for _, bringsBack := range []bool{true, false} {
		_, messages, err := runState(t, backup, "restore", state)
		if err != nil || strings.Contains(messages, "state forget --cluster east") != bringsBack || strings.Contains(messages, "cluster west") {
			t.Errorf("it prints %q, with the error %v; want that it names east: %t", messages, err, bringsBack)
		}
	}
}
