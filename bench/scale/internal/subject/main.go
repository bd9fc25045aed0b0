// Command subject is the program that the benchmark measures. The Makefile builds two versions: the work tree's, and the last
// release's own. Both have to measure the same work.
//
//	subject serve FILE   runs the autoscaler for a files.Server, until it is killed
//	subject plan FILE    runs a files.Scenario, and prints files.Plans
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	_ "net/http/pprof" // /debug/pprof
	"os"
	"runtime"

	"golang.org/x/sync/errgroup"
	"k8s.io/klog/v2"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/bench/scale/internal/subject/files"
	"github.com/drover-sh/drover/internal/autoscaler/server"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "subject:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	commands := map[string]func(path string) error{"serve": serve, "plan": printPlans}
	if len(args) != 2 || commands[args[0]] == nil {
		return errors.New("usage: subject serve|plan FILE")
	}
	return commands[args[0]](args[1])
}

func serve(path string) error {
	var in files.Server
	if err := files.Read(path, &in); err != nil {
		return err
	}
	cloud, err := openCloud(&in)
	if err != nil {
		return err
	}
	config := &configv1alpha1.AutoscalerConfiguration{ListenAddress: in.Address, HealthProbeBindAddress: "0", MetricsBindAddress: "0",
		State: "file://" + in.State, Policy: in.Policy}
	config.TLS.Insecure = true
	config.Default()
	// The autoscaler reads its configuration every few seconds. The file at path has all machines, so reading that would count as its work.
	configFile := path + ".config"
	if err := files.Write(configFile, config); err != nil {
		return err
	}
	http.HandleFunc("/heap", serveHeap)
	debug := &http.Server{Addr: in.DebugAddress}
	group, ctx := errgroup.WithContext(context.Background())
	context.AfterFunc(ctx, func() { _ = debug.Close() })
	group.Go(debug.ListenAndServe)
	group.Go(func() error { return server.Serve(ctx, config, configFile, cloud, nil, klog.Background()) })
	return group.Wait()
}

// serveHeap answers with the bytes of the live heap.
func serveHeap(w http.ResponseWriter, _ *http.Request) {
	runtime.GC()
	runtime.GC() // the first one leaves the content of pools
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	fmt.Fprintln(w, stats.HeapAlloc)
}

func printPlans(path string) error {
	var scenario files.Scenario
	if err := files.Read(path, &scenario); err != nil {
		return err
	}
	plans, err := play(&scenario)
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(plans)
}
