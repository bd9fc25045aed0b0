package blobstore

import (
	"net"
	"testing"
	"time"

	_ "gocloud.dev/blob/s3blob"
)

// The server accepts connections and never responds.
func TestRequestsTimeOut(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	t.Setenv("AWS_ACCESS_KEY_ID", "drover")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "not-a-secret")
	bucket, err := Open(t.Context(), "s3://bucket?region=us-east-1&use_path_style=true&endpoint=http://"+listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = bucket.Close() }()
	bucket.timeout = 50 * time.Millisecond
	for name, request := range map[string]func() error{
		"read":   func() error { _, _, err := bucket.Read(t.Context(), "key"); return err },
		"exists": func() error { _, err := bucket.Exists(t.Context(), "key"); return err },
		"write":  func() error { return bucket.Write(t.Context(), "key", nil) },
		"create": func() error { return bucket.Create(t.Context(), "key", nil) },
		"delete": func() error { return bucket.Delete(t.Context(), "key") },
		"list": func() error {
			for _, err := range bucket.List(t.Context(), "", 0) {
				return err
			}
			return nil
		},
	} {
		if request() == nil {
			t.Errorf("%s succeeds without a response", name)
		}
	}
}
