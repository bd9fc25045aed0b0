// Package queue is a user's program with a durable queue.
package queue

import (
	"context"
	"errors"
	"iter"
	"time"

	"google.golang.org/grpc"

	"github.com/drover-sh/drover/queue"
)

func Run(ctx context.Context, address string, photos func(context.Context) iter.Seq2[string, error]) error {
	q, err := queue.Open(ctx, address)
	if err != nil {
		return err
	}
	defer q.Close()
	if err := q.Add(ctx, queue.Item{Key: "photo", Priority: queue.High, NotBefore: time.Now()}); err != nil {
		return err
	}
	for letter, err := range q.DeadLetters(ctx) {
		if err := errors.Join(err, q.Forget(ctx, letter.Key)); err != nil {
			return err
		}
	}
	resync := queue.Resync{Queue: q, Name: "photos", Keys: photos, When: queue.Schedule{Period: 24 * time.Hour}}
	go resync.Run(ctx)
	d := queue.Dispatcher{Queue: q, Reconciler: queue.Func(resize), Concurrency: 4, MaxAttempts: 3}
	return d.Run(ctx)
}

func resize(_ context.Context, r queue.Request) (queue.Result, error) {
	if r.Attempt > 2 {
		return queue.Result{}, queue.Permanent(errors.New("no photo"))
	}
	return queue.Result{RequeueAfter: time.Hour, Add: []queue.Item{{Key: r.Key + "/small", Priority: queue.Low}}}, nil
}

func Forward(server *grpc.Server, worker *grpc.ClientConn) {
	queue.Register(server, queue.Remote(worker))
}
