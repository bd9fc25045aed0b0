package bindings

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"path/filepath"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	corelisters "k8s.io/client-go/listers/core/v1"
	"k8s.io/klog/v2"

	"github.com/drover-sh/drover/internal/base/limited"
)

const (
	// syncPeriod is the time between two syncs. After a failure, the pause starts at firstRetry and doubles.
	syncPeriod = 10 * time.Second
	firstRetry = 100 * time.Millisecond
	// maxFailedProbes is how many probes in a row may fail while the webhook is registered for all bindings. The first ones of a new leader
	// fail until the Service selects its pod.
	maxFailedProbes = 5
)

// errWidened asks for the next sync soon.
var errWidened = errors.New("the webhook was just registered for all bindings, and no probe has confirmed that yet")

// A server serves the webhook while the scheduler leads, and keeps it registered. None of its errors stops the scheduler.
type server struct {
	options Options
	client  kubernetes.Interface
	pods    corelisters.PodLister
	webhook *webhook

	certificate atomic.Pointer[tls.Certificate]
	// port is 0 until the server listens.
	port int
	// failedProbes counts the probes since the last one that has arrived.
	failedProbes int
}

// run syncs until ctx ends. The registration then stays: calls fail at once while nothing listens, and the next leader replaces it.
func (s *server) run(ctx context.Context) {
	logger := klog.FromContext(ctx)
	retry := firstRetry
	wasReachable := false
	for {
		err := s.sync(ctx)
		if errors.Is(err, errWidened) {
			retry = firstRetry
		}
		pause := syncPeriod
		if err == nil {
			if !wasReachable {
				logger.Info("The API server calls the webhook for bindings", "port", s.port)
			}
			webhookReachable.WithLabelValues().Set(1)
			retry = firstRetry
		} else {
			if retry > time.Second { // the API server and the Service need a moment to follow a change
				logger.Error(err, "The bindings of other schedulers may not be checked")
			}
			webhookReachable.WithLabelValues().Set(0)
			pause = retry
			retry = min(2*retry, syncPeriod)
		}
		wasReachable = err == nil
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
	}
}

// sync returns nil if the API server calls this process for all bindings, and nothing is left to do.
func (s *server) sync(running context.Context) error {
	ctx, cancel := context.WithTimeout(running, syncPeriod)
	defer cancel()
	authority, err := s.loadCertificate()
	if errors.Is(err, fs.ErrNotExist) {
		return errors.Join(err, s.unregister(ctx))
	}
	if err != nil {
		return err
	}
	if err := s.listen(running); err != nil {
		return errors.Join(err, s.unregister(ctx))
	}
	// The label comes first, so that the API server's new connections do not go to the last leader.
	labelErr := s.labelLeader(ctx)
	return errors.Join(labelErr, s.registerAndProbe(ctx, authority))
}

// registerAndProbe keeps the webhook registered for all bindings while probes arrive, and otherwise only for the probe.
func (s *server) registerAndProbe(ctx context.Context, authority []byte) error {
	selected, err := s.registeredScope(ctx)
	if err != nil {
		return err
	}
	if s.failedProbes >= maxFailedProbes {
		selected = onlyProbe
	}
	if err := s.register(ctx, authority, selected); err != nil {
		return err
	}
	if err := s.probe(ctx, selected.probeName()); err != nil {
		s.failedProbes++
		return err
	}
	s.failedProbes = 0
	if selected == allBindings {
		return nil
	}
	if err := s.register(ctx, authority, allBindings); err != nil {
		return err
	}
	return errWidened
}

// loadCertificate reads the files, which appear and are renewed while the scheduler runs. It returns the authority.
func (s *server) loadCertificate() ([]byte, error) {
	read := func(name string) ([]byte, error) {
		return limited.ReadFile(filepath.Join(s.options.certDir, name), limited.File)
	}
	chain, chainErr := read(corev1.TLSCertKey)
	key, keyErr := read(corev1.TLSPrivateKeyKey)
	authority, authorityErr := read(corev1.ServiceAccountRootCAKey)
	if errors.Is(authorityErr, fs.ErrNotExist) {
		authority = chain
		authorityErr = nil
	}
	if err := errors.Join(chainErr, keyErr, authorityErr); err != nil {
		return nil, fmt.Errorf("--binding-webhook-cert-dir %s: %w", s.options.certDir, err)
	}
	certificate, err := tls.X509KeyPair(chain, key)
	if err != nil {
		return nil, fmt.Errorf("--binding-webhook-cert-dir %s: %w", s.options.certDir, err)
	}
	s.certificate.Store(&certificate)
	return authority, nil
}

// listen starts to serve until ctx ends, unless it has done so before.
func (s *server) listen(ctx context.Context) error {
	if s.port != 0 {
		return nil
	}
	listener, err := net.Listen("tcp", s.options.bindAddress)
	if err != nil {
		return fmt.Errorf("--binding-webhook-bind-address %s: %w", s.options.bindAddress, err)
	}
	s.port = listener.Addr().(*net.TCPAddr).Port
	httpServer := &http.Server{
		Handler:     s.webhook,
		ReadTimeout: 10 * time.Second,
		IdleTimeout: 2 * time.Minute, // longer than the API server's, so that it never sends a call into a closing connection
		TLSConfig: &tls.Config{
			MinVersion:     tls.VersionTLS12,
			GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return s.certificate.Load(), nil },
		},
	}
	go func() { _ = httpServer.ServeTLS(listener, "", "") }() // if it fails, so does the probe
	context.AfterFunc(ctx, func() { _ = httpServer.Close() })
	return nil
}

// probe binds a pod that does not exist, in a dry run. The API server reports no failed call of the webhook, so only the webhook can tell
// whether the call has arrived.
func (s *server) probe(ctx context.Context, pod string) error {
	before := s.webhook.probes.Load()
	binding := &corev1.Binding{ObjectMeta: metav1.ObjectMeta{Name: pod}, Target: corev1.ObjectReference{Kind: "Node", Name: probePod}}
	err := s.client.CoreV1().Pods(metav1.NamespaceDefault).Bind(ctx, binding, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
	if s.webhook.probes.Load() > before {
		return nil
	}
	if err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("probing the webhook: %w", err)
	}
	return fmt.Errorf("the API server does not reach port %d, or does not accept the certificate; its log has the cause", s.port)
}
