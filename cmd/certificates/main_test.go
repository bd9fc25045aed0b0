package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/process"
)

func execute(ctx context.Context, args ...string) error {
	cmd := command()
	cmd.SetArgs(args)
	return cmd.ExecuteContext(ctx)
}

func TestReadyWhenAllSecretsExist(t *testing.T) {
	if testing.Short() {
		t.Skip("-short: needs an API server")
	}
	plane, err := controlplane.Start(t.Context(), controlplane.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := plane.Stop(); err != nil {
			t.Error(err)
		}
	})
	port, err := process.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	address := fmt.Sprintf("127.0.0.1:%d", port)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() {
		ended <- execute(ctx, "--kubeconfig", plane.Kubeconfig(), "--namespace", "default", "--cluster", "cluster-1",
			"--dispatcher", "cluster-1", "--health-probe-bind-address", address)
	}()
	if err := wait.PollUntilContextTimeout(ctx, 50*time.Millisecond, time.Minute, true, func(context.Context) (bool, error) {
		response, err := http.Get("http://" + address + "/readyz")
		if err != nil {
			return false, nil // it does not listen yet
		}
		defer response.Body.Close()
		return response.StatusCode == http.StatusOK, nil
	}); err != nil {
		t.Fatalf("not ready: %v", err)
	}
	clients, err := plane.Clientset()
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"drover-ca", "drover-autoscaler-tls", "drover-coordinator-tls", "drover-manager-tls", "drover-dispatcher-tls",
		"drover-scheduler-tls"} {
		if s, err := clients.CoreV1().Secrets("default").Get(t.Context(), name, metav1.GetOptions{}); err != nil || len(s.Data[corev1.TLSCertKey]) == 0 {
			t.Errorf("Secret %s: %v", name, err)
		}
	}
	cancel()
	if err := <-ended; err != nil {
		t.Errorf("it ended with %v", err)
	}
}

func TestOnlyTheNamedServersGetCertificates(t *testing.T) {
	requests, err := serverRequests([]string{"drover-scheduler"}, "default")
	if err != nil || len(requests) != 1 || requests[0].Secret != "drover-scheduler-tls" {
		t.Errorf("got %v and %v, want only the scheduler's", requests, err)
	}
}

func TestErrorNamesTheWrongFlag(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	for _, test := range []struct{ flag, value string }{
		{"--cluster", "A/b"},
		{"--servers", "drover-manager"},
		{"--kubeconfig", "/nowhere/kubeconfig"},
	} {
		if err := execute(t.Context(), test.flag, test.value); err == nil || !strings.Contains(err.Error(), strings.TrimPrefix(test.flag, "--")) ||
			!strings.Contains(err.Error(), test.value) {
			t.Errorf("%s %s: error %v does not name it", test.flag, test.value, err)
		}
	}
	if err := run(t.Context(), taken.Addr().String(), nil); err == nil || !strings.Contains(err.Error(), taken.Addr().String()) {
		t.Errorf("an address in use: error %v does not name it", err)
	}
}
