package objectstore

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/drover-sh/drover/internal/base/blobstore"
)

// As with S3, one succeeds of several concurrent writers that create an object.
func TestOneWriterCreatesAnObject(t *testing.T) {
	bucket, err := blobstore.Open(t.Context(), Bucket(t))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = bucket.Close() }()
	const writers = 20
	for _, key := range []string{"a", "b/c/d", "e:1 %2F"} {
		results := make([]error, writers)
		var wait sync.WaitGroup
		for i := range writers {
			wait.Go(func() { results[i] = bucket.Create(t.Context(), key, fmt.Append(nil, i)) })
		}
		wait.Wait()
		created := slices.Index(results, nil)
		data, exists, err := bucket.Read(t.Context(), key)
		if created < 0 || !exists || err != nil || string(data) != fmt.Sprint(created) {
			t.Fatalf("object %s: read %q, %v, %v, want %d", key, data, exists, err, created)
		}
		for i, err := range results {
			if i != created && !errors.Is(err, blobstore.ErrExists) {
				t.Errorf("object %s: writer %d got %v, want ErrExists", key, i, err)
			}
		}
	}
}
