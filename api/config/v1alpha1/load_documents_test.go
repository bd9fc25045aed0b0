package v1alpha1

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/go-logr/logr/funcr"
	"k8s.io/klog/v2"
)

func TestLoadUsesTheFirstDocumentAndLogsTheSecond(t *testing.T) {
	path := filepath.Join(t.TempDir(), "config.yaml")
	if err := os.WriteFile(path, []byte("{apiVersion: config.drover.sh/v1alpha1, kind: OfferingList}\n---\nunknown: 1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	logged := ""
	defer klog.CaptureState().Restore()
	klog.SetLogger(funcr.New(func(_, line string) { logged += line }, funcr.Options{}))
	if err := Load(path, &OfferingList{}); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(logged, "a second document starts in line 3") {
		t.Errorf("the log has %q, want the line of the second document", logged)
	}
}
