package queue_test

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/drover-sh/drover/queue"
)

// One run of a program adds two photos, and ends. The next run finds them in the directory, and resizes them.
func Example() {
	dir, err := os.MkdirTemp("", "photos")
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = os.RemoveAll(dir) }()

	if err := addPhotos("file://"+dir, "first.jpg", "second.jpg"); err != nil {
		fmt.Println(err)
	}
	if err := resizePhotos("file://"+dir, 2); err != nil {
		fmt.Println(err)
	}
	// Unordered output:
	// resized first.jpg
	// resized second.jpg
}

func addPhotos(address string, photos ...string) error {
	ctx := context.Background()
	q, err := queue.Open(ctx, address)
	if err != nil {
		return err
	}
	defer func() { _ = q.Close() }()
	for _, photo := range photos {
		if err := q.Add(ctx, queue.Item{Key: photo}); err != nil {
			return err
		}
	}
	return nil
}

// resizePhotos stops after count photos. A server would get its context from signal.NotifyContext, and run until it is interrupted.
func resizePhotos(address string, count int) error {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	q, err := queue.Open(ctx, address)
	if err != nil {
		return err
	}
	defer func() { _ = q.Close() }()

	resized := make(chan string, count)
	go func() {
		defer stop()
		for range count {
			fmt.Println("resized", <-resized)
		}
	}()
	// If resize returns an error, the dispatcher calls it again later.
	resize := func(_ context.Context, r queue.Request) (queue.Result, error) {
		resized <- r.Key
		return queue.Result{}, nil
	}
	dispatcher := queue.Dispatcher{Queue: q, Reconciler: queue.Func(resize), Concurrency: 4}
	return dispatcher.Run(ctx)
}
