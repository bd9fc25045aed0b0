// Package objectstore provides a bucket in object storage for tests.
package objectstore

import (
	"os"
	"strings"
	"testing"

	_ "gocloud.dev/blob/s3blob" // s3:// URLs

	"github.com/drover-sh/drover/internal/harness/objectstore/server"
	"github.com/drover-sh/drover/internal/harness/process"
)

// Bucket starts a server for the duration of the test, and returns the gocloud.dev/blob URL of an empty bucket. It sets server.Environment in this
// process.
func Bucket(t testing.TB) string {
	t.Helper()
	for _, variable := range server.Environment {
		name, value, _ := strings.Cut(variable, "=")
		if err := os.Setenv(name, value); err != nil { //nolint:usetesting // t.Setenv is not for parallel tests
			t.Fatal(err)
		}
	}
	group, err := process.NewGroup(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { // without a grace period, in which the server would wait for open connections
		if err := group.Stop(0); err != nil {
			t.Errorf("stopping the object storage: %v", err)
		}
	})
	url, err := server.Start(t.Context(), group, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	return url
}
