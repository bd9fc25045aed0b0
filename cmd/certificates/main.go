// Command certificates issues the certificates of Drover's programs, and renews them before they expire.
package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"
	"k8s.io/klog/v2"

	"github.com/drover-sh/drover/internal/base/component"
	"github.com/drover-sh/drover/internal/base/terminal"
	"github.com/drover-sh/drover/internal/base/version"
	"github.com/drover-sh/drover/internal/certificates"
)

func main() { component.Execute(command()) }

func command() *cobra.Command {
	var namespace, cluster, dispatcher, kubeconfig, probes string
	var servers []string
	cmd := &cobra.Command{
		Use:           "drover-certificates",
		Short:         "Issues and renews the certificates of Drover's programs, as Secrets",
		Args:          cobra.NoArgs,
		SilenceUsage:  true,
		SilenceErrors: true,
		RunE: func(cmd *cobra.Command, _ []string) error {
			requests, err := serverRequests(servers, namespace)
			if err != nil {
				return err
			}
			if cluster != "" {
				manager, err := certificates.ForManager(cluster)
				if err != nil {
					return fmt.Errorf("--cluster: %w", err)
				}
				requests = append(requests, manager)
			}
			if dispatcher != "" {
				request, err := certificates.ForDispatcher(dispatcher)
				if err != nil {
					return fmt.Errorf("--dispatcher: %w", err)
				}
				requests = append(requests, request)
			}
			config, err := component.RESTConfig(kubeconfig, cmd.Name())
			if err != nil {
				return err
			}
			client, err := kubernetes.NewForConfig(config)
			if err != nil {
				return err
			}
			return run(cmd.Context(), probes, &certificates.Issuer{Secrets: client.CoreV1(), Namespace: namespace, Requests: requests})
		},
	}
	cmd.Flags().StringSliceVar(&servers, "servers", []string{"drover-autoscaler", "drover-coordinator", "drover-scheduler"},
		"programs that get a server certificate")
	cmd.Flags().StringVar(&cluster, "cluster", "", "id of the cluster, for the manager's certificate; empty if the autoscaler runs in another cluster, which then issues it")
	cmd.Flags().StringVar(&dispatcher, "dispatcher", "", "name of the MultiKueue dispatcher in this cluster, for its certificate; empty: there is none")
	cmd.Flags().StringVar(&kubeconfig, "kubeconfig", "", "kubeconfig file; empty: the pod's service account")
	cmd.Flags().StringVar(&probes, "health-probe-bind-address", ":8081", "host:port of /healthz and /readyz")
	cmd.PersistentFlags().StringVar(&namespace, "namespace", "fleet-system", "namespace of the Secrets")
	version.AddFlag(cmd)
	cmd.AddCommand(filesCommand(&namespace), providerCommand(&namespace))
	return cmd
}

func serverRequests(programs []string, namespace string) ([]certificates.Request, error) {
	var requests []certificates.Request
	for _, program := range programs {
		switch program {
		case "drover-autoscaler":
			requests = append(requests, certificates.ForAutoscaler(namespace))
		case "drover-coordinator", "drover-scheduler":
			requests = append(requests, certificates.ForServer(program, namespace))
		default:
			return nil, fmt.Errorf("--servers %q: must be drover-autoscaler, drover-coordinator or drover-scheduler", program)
		}
	}
	return requests, nil
}

// run renews the certificates until ctx ends, which is not an error. /readyz succeeds while all of them are valid.
func run(ctx context.Context, probes string, issuer *certificates.Issuer) error {
	var ready atomic.Bool
	mux := http.NewServeMux()
	mux.HandleFunc("/healthz", func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc("/readyz", func(w http.ResponseWriter, _ *http.Request) {
		if !ready.Load() {
			http.Error(w, "not all certificates are valid: see the log", http.StatusServiceUnavailable)
		}
	})
	listener, err := net.Listen("tcp", probes)
	if err != nil {
		return fmt.Errorf("--health-probe-bind-address %s: %w", probes, err)
	}
	server := &http.Server{Handler: mux, ReadHeaderTimeout: 10 * time.Second}
	go func() { _ = server.Serve(listener) }() // if it fails, so does kubelet's probe
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		written, err := issuer.Sync(ctx, time.Now())
		for _, name := range written {
			klog.InfoS("Issued a certificate", "secret", name, "namespace", issuer.Namespace)
		}
		if err != nil {
			klog.ErrorS(err, "Renewing certificates failed, retrying in a minute")
		}
		ready.Store(err == nil)
	}, time.Minute)
	return server.Close()
}

func filesCommand(namespace *string) *cobra.Command {
	var f certificates.Files
	cmd := &cobra.Command{
		Use:   "files",
		Short: "Writes the Secrets as files for kubectl apply, for clusters that share an autoscaler",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			f.Namespace = *namespace
			written, err := certificates.WriteFiles(f, time.Now())
			for _, path := range written {
				terminal.NewPrinter(cmd.OutOrStdout()).Println(path)
			}
			return err
		},
	}
	cmd.Flags().StringVar(&f.Dir, "dir", "out/certs", "directory of the Secrets and the certificate authority")
	cmd.Flags().StringSliceVar(&f.Clusters, "cluster", nil, "id of a cluster, for its manager's client certificate; repeatable")
	cmd.Flags().StringSliceVar(&f.Dispatchers, "dispatcher", nil, "name of a MultiKueue dispatcher, for its client certificate; repeatable")
	cmd.Flags().StringSliceVar(&f.Hosts, "host", nil, "further DNS name or IP address of the autoscaler; repeatable")
	return cmd
}
