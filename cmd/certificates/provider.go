package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/drover-sh/drover/internal/base/terminal"
	"github.com/drover-sh/drover/internal/certificates"
)

func providerCommand(namespace *string) *cobra.Command {
	var p certificates.Provider
	var caDir string
	kubeconfig := clientcmd.NewDefaultClientConfigLoadingRules()
	cmd := &cobra.Command{
		Use:   "provider",
		Short: "Issues the certificate of a gRPC provider, as the files tls.crt, tls.key and ca.crt",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ca, err := authority(cmd.Context(), caDir, kubeconfig, *namespace)
			if err != nil {
				return err
			}
			now := time.Now()
			written, err := p.Write(ca, *namespace, now)
			if err != nil {
				return err
			}
			for _, path := range written {
				terminal.NewPrinter(cmd.OutOrStdout()).Println(path)
			}
			terminal.NewPrinter(cmd.ErrOrStderr()).Println("The certificate is not renewed automatically. Run this command again before", now.Add(p.Validity).Format(time.DateOnly))
			return nil
		},
	}
	cmd.Flags().StringSliceVar(&p.Hosts, "host", nil, "DNS name or IP address by which the autoscaler calls the provider; repeatable (required)")
	cmd.Flags().StringVar(&p.Dir, "dir", "out/provider", "directory of the files")
	cmd.Flags().DurationVar(&p.Validity, "validity", 365*24*time.Hour, "how long the certificate is valid")
	cmd.Flags().StringVar(&kubeconfig.ExplicitPath, "kubeconfig", "", "kubeconfig of the autoscaler's cluster; empty: as for kubectl")
	cmd.Flags().StringVar(&caDir, "ca-dir", "", "directory with the authority of the command files; empty: the authority is the Secret drover-ca")
	_ = cmd.MarkFlagRequired("host")
	return cmd
}

func authority(ctx context.Context, dir string, kubeconfig clientcmd.ClientConfigLoader, namespace string) (*certificates.Authority, error) {
	if dir != "" {
		return certificates.AuthorityInDir(dir, time.Now())
	}
	config, err := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(kubeconfig, nil).ClientConfig()
	if err != nil {
		return nil, fmt.Errorf("--kubeconfig %q: %w", kubeconfig.GetExplicitFile(), err)
	}
	client, err := corev1client.NewForConfig(config)
	if err != nil {
		return nil, err
	}
	return certificates.AuthorityInCluster(ctx, client, namespace)
}
