package autoscalers

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/signal"
	"runtime"
	"syscall"
	"time"

	"k8s.io/klog/v2"
	ctrl "sigs.k8s.io/controller-runtime"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider/grpc"
	"github.com/drover-sh/drover/internal/autoscaler/replicas"
	"github.com/drover-sh/drover/internal/autoscaler/server"
	"github.com/drover-sh/drover/internal/sharding/coordinator"
)

// Environment variables of the processes that a Fleet starts.
const (
	roleVariable  = "DROVER_TEST_ROLE"
	usageVariable = "DROVER_TEST_USAGE"
)

// Main has to be called first in TestMain. In a process that a Fleet has started it runs the program of that process, and does not return.
func Main() {
	role := os.Getenv(roleVariable)
	if role == "" {
		return
	}
	ctrl.SetLogger(klog.Background())
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	if err := run(ctx, role, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

func run(ctx context.Context, role string, args []string) error {
	if role == "coordinator" {
		var c configv1alpha1.CoordinatorConfiguration
		if err := configv1alpha1.Load(args[0], &c); err != nil {
			return err
		}
		return coordinator.Run(ctx, &c, args[1], klog.Background())
	}
	go serveUsage(os.Getenv(usageVariable))
	var c configv1alpha1.AutoscalerConfiguration
	if err := configv1alpha1.Load(args[0], &c); err != nil {
		return err
	}
	members, err := replicas.Join(&c)
	if err != nil {
		return err
	}
	provider, err := grpc.FromConfig(c.Provider.GRPC, klog.Background())
	if err != nil {
		return err
	}
	return server.Serve(ctx, &c, args[0], provider, members, klog.Background())
}

// Usage has the resources that a replica uses.
type Usage struct {
	// CPU is the processor time since the start. Heap is the size in bytes after a garbage collection.
	CPU  time.Duration
	Heap uint64
}

func serveUsage(address string) {
	_ = http.ListenAndServe(address, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		var memory runtime.MemStats
		var cpu syscall.Rusage
		_ = syscall.Getrusage(syscall.RUSAGE_SELF, &cpu)
		runtime.GC()
		runtime.ReadMemStats(&memory)
		_ = json.NewEncoder(w).Encode(Usage{CPU: time.Duration(cpu.Utime.Nano() + cpu.Stime.Nano()), Heap: memory.HeapAlloc})
	}))
}
