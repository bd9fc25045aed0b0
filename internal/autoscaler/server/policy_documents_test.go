package server

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"
	"k8s.io/utils/clock"

	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
)

func TestTheLastValidPolicyStaysIfTheFileGetsASecondDocument(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "config.yaml")
		write := func(policy string) {
			t.Helper()
			const start = "apiVersion: config.drover.sh/v1alpha1\nkind: AutoscalerConfiguration\ntls: {insecure: true}\n" +
				"provider: {kwok: {offeringsFile: x, clusters: [{id: east}]}}\n"
			if err := os.WriteFile(path, []byte(start+policy), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		write("policy: {dryRun: true}\n")
		logged := make(chan string, 10)
		log := funcr.New(func(_, line string) { logged <- line }, funcr.Options{})
		policies := make(chan scope.Policy, 10)
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		go func() { _ = watchPolicy(ctx, path, clock.RealClock{}, log, reloads{policies: policies}) }()
		synctest.Wait()

		write("---\npolicy: {dryRun: true}\n")
		if line := <-logged; !strings.Contains(line, "line 6: a second YAML document") || !strings.Contains(line, path) {
			t.Errorf("the log has %q, want the file and the line of the second document", line)
		}
		write("policy: {dryRun: true, disableReclaim: true}\n---\n")
		if p := <-policies; !p.DryRun || !p.DisableReclaim {
			t.Errorf("the next policy is %+v, want the policy of the corrected file", p)
		}
	})
}
