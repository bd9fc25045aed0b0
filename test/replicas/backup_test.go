package replicas

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/drover-sh/drover/internal/autoscaler/store"
	"github.com/drover-sh/drover/internal/base/blobstore"
	"github.com/drover-sh/drover/internal/harness/autoscalers"
)

// damageRecord adds a version of a cluster's record that cannot be read, and waits until the manager gets the error.
func damageRecord(t *testing.T, f *autoscalers.Fleet, state string, m *manager) {
	t.Helper()
	bucket, err := blobstore.OpenUnlocked(t.Context(), state)
	if err != nil {
		t.Fatal(err)
	}
	defer bucket.Close()
	key := fmt.Sprintf("v1/machines/%s/000000100000.json", m.cluster)
	if err := bucket.Write(t.Context(), key, []byte(`{"version":`)); err != nil {
		t.Fatal(err)
	}
	m.demand.Add(1)
	f.Eventually("the error names the guide, and not the object", func(ctx context.Context) error {
		answer := fmt.Sprint(m.send(ctx, 0, 1))
		if strings.Contains(answer, key) || !strings.Contains(answer, "operations.md#backups") {
			return fmt.Errorf("the answer is %s", answer)
		}
		return nil
	})
}

// The steps are those of "Backups" in docs/operations.md, with the chart's rights. No replica restarts.
func TestABackupIsRestoredWhileTheAutoscalerRuns(t *testing.T) {
	for name, start := range map[string]func(f *autoscalers.Fleet, dir string) (state string){
		"a directory": func(f *autoscalers.Fleet, dir string) string {
			f.RunAlone(f.AddReplica("autoscaler-0"), "file://"+dir, "")
			return "file://" + dir
		},
		"the API server, with a standby": func(f *autoscalers.Fleet, _ string) string {
			f.RunAsCandidate(f.AddReplica("autoscaler-0"))
			f.RunAsCandidate(f.AddReplica("autoscaler-1"))
			return f.Replicas[1].State()
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := autoscalers.StartWithStandby(t, 3)
			state := start(f, t.TempDir())
			managers, stop := runManagers(t, f, 3)
			defer stop()
			maintenance, err := store.OpenMaintenance(t.Context(), state)
			if err != nil {
				t.Fatal(err)
			}
			defer maintenance.Close()
			succeeds := func(objects []string, err error) {
				t.Helper()
				if err != nil || len(objects) == 0 {
					t.Fatalf("got the objects %v and the error %v", objects, err)
				}
			}
			awaitMachines(f, managers)
			var backup bytes.Buffer
			succeeds(maintenance.Backup(t.Context(), &backup))
			grow(f, managers, 1)
			awaitMachines(f, managers)

			healthy := managers[0]
			restored := managers[1]
			removed := managers[2]
			damageRecord(t, f, state, restored)
			damageRecord(t, f, state, removed)
			succeeds(maintenance.Restore(t.Context(), &backup, store.DefaultMaxBackupSize, healthy.cluster, restored.cluster))
			succeeds(maintenance.RemoveDamaged(t.Context(), removed.cluster))
			grow(f, managers, 1)
			awaitMachines(f, managers)
			stop()
			compare(t, f, state, managers)
		})
	}
}
