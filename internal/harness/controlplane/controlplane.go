package controlplane

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	"github.com/drover-sh/drover/internal/certificates"
	"github.com/drover-sh/drover/internal/harness/process"
)

const (
	// startTimeout is much longer than a process needs to start.
	startTimeout = 3 * time.Minute
	// stopGrace is how long a process may take to end after SIGTERM.
	stopGrace = 10 * time.Second
)

// Options configure a control plane.
type Options struct {
	// Dir of all files that the control plane writes. It is created. After Stop, it still has the logs. Required.
	Dir string
	// Cluster is the administrator's kubeconfig of a running cluster, which is used instead of a new control plane. With it, only Dir, CRDPaths and
	// KWOK have an effect.
	Cluster string
	// CRDPaths are files or directories with CustomResourceDefinitions to install.
	CRDPaths []string
	// ControllerManager starts kube-controller-manager.
	ControllerManager bool
	// KWOK starts kwok, which simulates the kubelets of Nodes with the annotation kwok.x-k8s.io/node=fake. It requires ControllerManager, which
	// removes the not-ready taint of new Nodes.
	KWOK bool
	// NodeReadyAfter is how long a new Node of kwok is NotReady.
	NodeReadyAfter time.Duration
	// APIServerArgs are flags of kube-apiserver by name, without dashes. They replace defaults.
	APIServerArgs map[string][]string
	// ControllerManagerArgs are more flags of kube-controller-manager, as "--name=value".
	ControllerManagerArgs []string
	// Progress, if set, is called with the name of each program before it is started.
	Progress func(step string)
}

// ControlPlane is a running control plane.
type ControlPlane struct {
	options    Options
	env        *envtest.Environment
	config     *rest.Config
	kubeconfig string
	group      *process.Group
	kwok       *process.Process
	logs       []*os.File

	// The process and arguments of the API server after its first restart.
	restarting    sync.Mutex
	apiServer     *process.Process
	apiServerArgs []string

	stop    sync.Once
	stopErr error
}

// Start starts a control plane and returns when it is ready. ctx limits the start only: the control plane runs until Stop. After an error no
// process is left.
func Start(ctx context.Context, o Options) (_ *ControlPlane, err error) {
	if o.Dir == "" {
		return nil, errors.New("controlplane: Options.Dir is empty")
	}
	if o.KWOK && !o.ControllerManager {
		return nil, errors.New("controlplane: Options.KWOK needs Options.ControllerManager")
	}
	if o.Dir, err = filepath.Abs(o.Dir); err != nil {
		return nil, fmt.Errorf("controlplane: Options.Dir %q: %w", o.Dir, err)
	}
	group, err := process.NewGroup(o.Dir)
	if err != nil {
		return nil, fmt.Errorf("controlplane: %w", err)
	}
	cp := &ControlPlane{options: o, group: group, kubeconfig: filepath.Join(o.Dir, "admin.kubeconfig")}
	defer func() {
		if err != nil {
			err = errors.Join(err, cp.Stop())
		}
	}()
	if o.Cluster != "" {
		err = cp.useCluster()
	} else {
		err = cp.startAPIServer(ctx)
	}
	if err != nil {
		return nil, err
	}
	if o.ControllerManager && o.Cluster == "" {
		if err := cp.startControllerManager(ctx); err != nil {
			return nil, err
		}
	}
	if o.KWOK {
		if err := cp.StartKWOK(ctx); err != nil {
			return nil, err
		}
	}
	return cp, nil
}

// Config returns a copy of the administrator's client configuration.
func (cp *ControlPlane) Config() *rest.Config { return rest.CopyConfig(cp.config) }

// Kubeconfig is the path of the administrator's kubeconfig.
func (cp *ControlPlane) Kubeconfig() string { return cp.kubeconfig }

// Dir is the absolute path of Options.Dir.
func (cp *ControlPlane) Dir() string { return cp.options.Dir }

// LogDir has the logs of all processes.
func (cp *ControlPlane) LogDir() string { return cp.group.LogDir() }

// Stop stops all processes, waits until they have ended, and deletes data and keys. It may be called again.
func (cp *ControlPlane) Stop() error {
	cp.stop.Do(func() { cp.stopErr = cp.shutDown() })
	return cp.stopErr
}

func (cp *ControlPlane) shutDown() error {
	// Clients of the API server first, which would log errors without it.
	var errs []error
	errs = append(errs, cp.group.StopProcesses(stopGrace))
	if cp.env != nil {
		if err := cp.env.Stop(); err != nil {
			errs = append(errs, fmt.Errorf("stopping the API server and etcd: %w", err))
			errs = append(errs, process.End(cp.options.Dir)) // the watchdog does not run any more
		}
		for _, name := range []string{"kube-apiserver", "etcd"} {
			cp.group.Unwrap(name)
		}
	}
	errs = append(errs, cp.group.Stop(stopGrace))
	for _, f := range cp.logs {
		f.Close()
	}
	for _, name := range []string{"etcd-data", "certs"} {
		errs = append(errs, os.RemoveAll(filepath.Join(cp.options.Dir, name)))
	}
	return errors.Join(errs...)
}

func (cp *ControlPlane) certDir() string { return filepath.Join(cp.options.Dir, "certs") }

func (cp *ControlPlane) progress(format string, args ...any) {
	if cp.options.Progress != nil {
		cp.options.Progress(fmt.Sprintf(format, args...))
	}
}

// wrapped returns a script for a program, which the watchdog stops, too, and opens its log.
func (cp *ControlPlane) wrapped(name string) (path string, log *os.File, err error) {
	binary, err := Binary(name)
	if err != nil {
		return "", nil, err
	}
	if path, err = cp.group.Wrap(name, binary); err != nil {
		return "", nil, err
	}
	log, err = os.OpenFile(cp.group.LogFile(name), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return "", nil, fmt.Errorf("log of %s: %w", name, err)
	}
	cp.logs = append(cp.logs, log)
	return path, log, nil
}

func (cp *ControlPlane) startAPIServer(ctx context.Context) error {
	cp.progress("etcd and kube-apiserver")
	env := &envtest.Environment{
		ErrorIfCRDPathMissing:    true,
		CRDDirectoryPaths:        cp.options.CRDPaths,
		CRDInstallOptions:        envtest.CRDInstallOptions{MaxTime: startTimeout},
		ControlPlaneStartTimeout: startTimeout,
		ControlPlaneStopTimeout:  stopGrace,
	}
	for _, dir := range []string{cp.certDir(), filepath.Join(cp.options.Dir, "etcd-data")} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return fmt.Errorf("controlplane: %w", err)
		}
	}
	etcd := &envtest.Etcd{DataDir: filepath.Join(cp.options.Dir, "etcd-data")}
	path, log, err := cp.wrapped("etcd")
	if err != nil {
		return err
	}
	etcd.Path = path
	etcd.Out = log
	etcd.Err = log
	env.ControlPlane.Etcd = etcd

	server := env.ControlPlane.GetAPIServer()
	if path, log, err = cp.wrapped("kube-apiserver"); err != nil {
		return err
	}
	server.Path = path
	server.Out = log
	server.Err = log
	server.CertDir = cp.certDir()
	// Components that delegate authentication to the API server require this authority. There is no front proxy, so the key is not used.
	authority, err := certificates.NewAuthority(time.Now())
	if err != nil {
		return fmt.Errorf("controlplane: front proxy's authority: %w", err)
	}
	frontProxy := filepath.Join(cp.certDir(), "front-proxy-ca.crt")
	if err := os.WriteFile(frontProxy, authority.CertPEM, 0o644); err != nil {
		return fmt.Errorf("controlplane: %w", err)
	}
	server.Configure().Set("requestheader-client-ca-file", frontProxy).
		Set("requestheader-allowed-names", "front-proxy-client").
		Set("requestheader-username-headers", "X-Remote-User").
		Set("requestheader-group-headers", "X-Remote-Group").
		Set("requestheader-extra-headers-prefix", "X-Remote-Extra-")
	for name, values := range cp.options.APIServerArgs {
		server.Configure().Set(name, values...)
	}
	if env.ControlPlane.KubectlPath, err = Binary("kubectl"); err != nil {
		return err
	}

	cp.env = env
	started := make(chan error, 1)
	go func() {
		var err error
		cp.config, err = env.Start()
		started <- err
	}()
	select {
	case err = <-started:
	case <-ctx.Done():
		// env.Start has no context. It returns when its processes have ended.
		_ = process.End(cp.options.Dir)
		err = errors.Join(context.Cause(ctx), <-started)
	}
	if err != nil {
		return fmt.Errorf("starting the API server and etcd (logs in %s): %w\n%s", cp.LogDir(), err,
			process.Tail(cp.group.LogFile("kube-apiserver"), 10))
	}
	return os.WriteFile(cp.kubeconfig, env.KubeConfig, 0o600)
}

func (cp *ControlPlane) useCluster() (err error) {
	cp.kubeconfig = cp.options.Cluster
	if cp.config, err = clientcmd.BuildConfigFromFlags("", cp.kubeconfig); err != nil {
		return fmt.Errorf("controlplane: Options.Cluster %q: %w", cp.kubeconfig, err)
	}
	if len(cp.options.CRDPaths) == 0 {
		return nil
	}
	_, err = envtest.InstallCRDs(cp.config, envtest.CRDInstallOptions{Paths: cp.options.CRDPaths, ErrorIfPathMissing: true, MaxTime: startTimeout})
	return err
}

// onFreePort starts a process with a free port, on which it serves /healthz. It retries with another port if that has come into use since.
func (cp *ControlPlane) onFreePort(ctx context.Context, spec process.Spec, scheme string,
	args func(port int) []string,
) (*process.Process, error) {
	path, err := Binary(spec.Name)
	if err != nil {
		return nil, err
	}
	spec.Path = path
	ctx, cancel := context.WithTimeoutCause(ctx, startTimeout, fmt.Errorf("timeout after %s", startTimeout))
	defer cancel()
	for attempt := 1; ; attempt++ {
		port, err := process.FreePort()
		if err != nil {
			return nil, err
		}
		spec.Args = args(port)
		p, err := cp.group.Start(spec)
		if err != nil {
			return nil, err
		}
		err = p.WaitReady(ctx, fmt.Sprintf("%s://127.0.0.1:%d/healthz", scheme, port))
		if err == nil {
			return p, nil
		}
		inUse := strings.Contains(process.Tail(p.LogFile(), 20), "address already in use")
		if attempt == 3 || p.Running() || !inUse {
			return nil, err
		}
	}
}

func (cp *ControlPlane) startControllerManager(ctx context.Context) error {
	cp.progress("kube-controller-manager")
	kubeconfig, err := cp.KubeconfigForUser("system:kube-controller-manager")
	if err != nil {
		return err
	}
	key := filepath.Join(cp.certDir(), "sa-signer.key")
	ca := filepath.Join(cp.certDir(), "ca.crt")
	if err := os.WriteFile(ca, cp.config.CAData, 0o644); err != nil {
		return fmt.Errorf("controlplane: %w", err)
	}
	_, err = cp.onFreePort(ctx, process.Spec{Name: "kube-controller-manager"}, "https", func(port int) []string {
		return append([]string{
			"--kubeconfig=" + kubeconfig,
			"--authentication-kubeconfig=" + kubeconfig,
			"--authorization-kubeconfig=" + kubeconfig,
			"--bind-address=127.0.0.1",
			fmt.Sprintf("--secure-port=%d", port),
			"--cert-dir=" + filepath.Join(cp.certDir(), "kube-controller-manager"),
			"--leader-elect=false",
			"--use-service-account-credentials=true",
			"--service-account-private-key-file=" + key,
			"--root-ca-file=" + ca,
			// Without controllers that need kubelets or a network. The node lifecycle controller removes the not-ready taint of Ready
			// nodes.
			"--controllers=" + strings.Join([]string{
				"*", "-node-ipam-controller", "-persistentvolume-attach-detach-controller",
				"-certificatesigningrequest-approving-controller", "-certificatesigningrequest-cleaner-controller",
				"-certificatesigningrequest-signing-controller", "-horizontal-pod-autoscaler-controller",
				"-endpoints-controller", "-endpointslice-mirroring-controller", "-ttl-controller",
				"-replicationcontroller-controller", "-service-cidr-controller", "-storage-version-migrator-controller",
				"-storageversion-garbage-collector-controller", "-legacy-serviceaccount-token-cleaner-controller",
			}, ","),
			// On a busy machine, heartbeats of simulated kubelets may be late.
			"--node-monitor-period=2s",
			"--node-monitor-grace-period=10m",
			"--kube-api-qps=500", "--kube-api-burst=1000",
			"--concurrent-gc-syncs=20", "--concurrent-job-syncs=10",
		}, cp.options.ControllerManagerArgs...)
	})
	return err
}

// StopKWOK stops kwok. Simulated nodes become NotReady.
func (cp *ControlPlane) StopKWOK() error { return cp.kwok.Kill() }

// StartKWOK starts kwok again.
func (cp *ControlPlane) StartKWOK(ctx context.Context) (err error) {
	cp.progress("kwok")
	stages := filepath.Join(cp.options.Dir, "kwok.yaml")
	if err := os.WriteFile(stages, stagesWith(cp.options.NodeReadyAfter), 0o644); err != nil {
		return fmt.Errorf("controlplane: %w", err)
	}
	cp.kwok, err = cp.onFreePort(ctx, process.Spec{Name: "kwok"}, "http", func(port int) []string {
		return []string{
			"--config=" + stages, // instead of ~/.kwok/kwok.yaml
			"--kubeconfig=" + cp.kubeconfig,
			"--manage-nodes-with-annotation-selector=" + KWOKAnnotation + "=" + KWOKAnnotationValue,
			"--node-lease-duration-seconds=40",
			"--node-ip=127.0.0.1",
			fmt.Sprintf("--server-address=127.0.0.1:%d", port),
		}
	})
	return err
}

// Clientset returns a client with the administrator's rights.
func (cp *ControlPlane) Clientset() (kubernetes.Interface, error) {
	c, err := kubernetes.NewForConfig(cp.Config())
	if err != nil {
		return nil, fmt.Errorf("controlplane: %w", err)
	}
	return c, nil
}
