// Package server runs Versity S3 Gateway, an S3-compatible server that stores objects in a directory.
package server

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"path/filepath"

	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/process"
)

const (
	accessKey = "drover"
	secretKey = "not-a-secret"
)

// Environment has the credentials for the bucket, as NAME=value.
var Environment = []string{"AWS_ACCESS_KEY_ID=" + accessKey, "AWS_SECRET_ACCESS_KEY=" + secretKey}

// Start starts the server as a process of the group, and returns the gocloud.dev/blob URL of an empty bucket. Objects are stored in dir.
func Start(ctx context.Context, group *process.Group, dir string) (string, error) {
	root, err := controlplane.RepositoryRoot()
	if err != nil {
		return "", err
	}
	program := filepath.Join(root, "bin", "tools", "versitygw")
	if _, err := os.Stat(program); err != nil {
		return "", fmt.Errorf("%w: run `make objectstore`", err)
	}
	// A subdirectory of dir is a bucket.
	if err := os.MkdirAll(filepath.Join(dir, "bucket"), 0o700); err != nil {
		return "", err
	}
	port, err := process.FreePort()
	if err != nil {
		return "", err
	}
	address := fmt.Sprintf("127.0.0.1:%d", port)
	server, err := group.Start(process.Spec{Name: "versitygw", Path: program,
		Args: []string{"--port", address, "--health", "/health", "--keep-alive", "--quiet", "posix", dir},
		Env:  []string{"ROOT_ACCESS_KEY=" + accessKey, "ROOT_SECRET_KEY=" + secretKey}})
	if err != nil {
		return "", err
	}
	return "s3://bucket?" + url.Values{"endpoint": {"http://" + address}, "region": {"us-east-1"}, "use_path_style": {"true"}}.Encode(),
		server.WaitReady(ctx, "http://"+address+"/health")
}
