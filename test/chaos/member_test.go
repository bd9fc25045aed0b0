package chaos

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/klog/v2"
	"k8s.io/klog/v2/textlogger"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/drover-sh/drover/controllers/sharded"
	v1alpha1 "github.com/drover-sh/drover/examples/parentchild/api/v1alpha1"
	"github.com/drover-sh/drover/examples/parentchild/controller"
	"github.com/drover-sh/drover/internal/sharding/history"
	"github.com/drover-sh/drover/test/chaos/recording"
)

// asMember is set if the test binary has to run a member.
const asMember = "DROVER_TEST_AS_MEMBER"

// memberAgent tells the requests of members from those of the test, which is the same program.
const memberAgent = "chaos-member"

// memberFlags are the flags of a member's process.
type memberFlags struct {
	name, kubeconfig, record string
	work                     time.Duration
	workers                  int
}

// memberMain is `parentchild controller` with a recorder. It returns the exit code.
func memberMain() int {
	var f memberFlags
	flags := flag.NewFlagSet("member", flag.ExitOnError)
	flags.StringVar(&f.name, "member", "", "name of this member")
	flags.StringVar(&f.kubeconfig, "kubeconfig", "", "kubeconfig file")
	flags.StringVar(&f.record, "record", "", "new file for a record of everything that this member does")
	flags.DurationVar(&f.work, "work", 0, "duration of each reconcile, in addition to its requests")
	flags.IntVar(&f.workers, "workers", 1, "number of concurrent reconciles")
	_ = flags.Parse(os.Args[1:]) // it exits after an error

	log := textlogger.NewLogger(textlogger.NewConfig())
	ctrl.SetLogger(log)
	klog.SetLogger(log)
	recorder, err := recording.Create(f.record)
	if err == nil {
		err = runMember(ctrl.SetupSignalHandler(), f, recorder)
		err = errors.Join(err, recorder.Close())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "member:", err)
		return 1
	}
	return 0
}

func runMember(ctx context.Context, f memberFlags, recorder *recording.Recorder) error {
	config, err := clientcmd.BuildConfigFromFlags("", f.kubeconfig)
	if err != nil {
		return err
	}
	config.QPS = -1 // no limit
	config.UserAgent = memberAgent
	recorder.Configure(config, recording.Identity{Actor: history.Reconciler, Member: f.name, Session: sharded.SessionOf})
	group := sharded.New(sharded.Options{
		WatchGroup: groupName, Namespace: namespace, Member: f.name, LeaveTimeout: 10 * time.Second, Record: recorder.Record,
	})
	mgr, err := group.NewManager(config, ctrl.Options{Scheme: testScheme(), Metrics: server.Options{BindAddress: "0"}})
	if err != nil {
		return err
	}
	byName := func(child client.Object) []string { return []string{child.GetName()} }
	if err := mgr.GetFieldIndexer().IndexField(ctx, &v1alpha1.Child{}, nameIndex, byName); err != nil {
		return err
	}
	reconciler := &controller.Reconciler{Client: listingClient{mgr.GetClient()}, Work: f.work}
	if err := reconciler.SetupWithManager(mgr, f.workers); err != nil {
		return err
	}
	recordSnapshotsOnSignal(group)
	return mgr.Start(ctx)
}

const nameIndex = "name"

// A listingClient lists a Child before each Get of it, so that the history also has the reads that use the index of all objects.
type listingClient struct {
	client.Client
}

func (c listingClient) Get(ctx context.Context, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error {
	if _, isChild := obj.(*v1alpha1.Child); isChild {
		if err := c.List(ctx, &v1alpha1.ChildList{}, client.InNamespace(key.Namespace), client.MatchingFields{nameIndex: key.Name}); err != nil {
			return err
		}
	}
	return c.Client.Get(ctx, key, obj, opts...)
}

// recordSnapshotsOnSignal records the content of the caches after each SIGUSR1, until the process ends.
func recordSnapshotsOnSignal(group *sharded.Group) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGUSR1)
	go func() {
		for range signals {
			group.RecordSnapshots()
		}
	}()
}
