package certificates

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"sigs.k8s.io/yaml"
)

// Files describes the Secrets that WriteFiles writes.
type Files struct {
	// Dir of the Secrets and the authority, in ca.crt and ca.key. A later call uses the same authority, to add clusters or to renew certificates.
	Dir, Namespace string
	// Clusters are the ids for client certificates. Hosts are further DNS names or IP addresses of the autoscaler.
	Clusters, Hosts []string
	// Dispatchers are the names for the client certificates of MultiKueue dispatchers.
	Dispatchers []string
}

// WriteFiles issues the certificates and returns the paths of the Secrets, which are for kubectl apply.
func WriteFiles(f Files, now time.Time) ([]string, error) {
	requests := map[string]Request{
		"autoscaler.yaml":  ForAutoscaler(f.Namespace, f.Hosts...),
		"coordinator.yaml": ForServer("drover-coordinator", f.Namespace),
		"scheduler.yaml":   ForServer("drover-scheduler", f.Namespace),
	}
	order := []string{"autoscaler.yaml", "coordinator.yaml", "scheduler.yaml"}
	for _, id := range f.Clusters {
		r, err := ForManager(id)
		if err != nil {
			return nil, err
		}
		file := "manager-" + id + ".yaml"
		requests[file] = r
		order = append(order, file)
	}
	for _, name := range f.Dispatchers {
		r, err := ForDispatcher(name)
		if err != nil {
			return nil, err
		}
		file := "dispatcher-" + name + ".yaml"
		requests[file] = r
		order = append(order, file)
	}
	ca, err := authorityIn(f.Dir, now)
	if err != nil {
		return nil, err
	}
	var written []string
	for _, file := range order {
		s, err := ca.Issue(requests[file], f.Namespace, now, Validity)
		if err != nil {
			return nil, err
		}
		text, err := yaml.Marshal(s)
		if err != nil {
			return nil, err
		}
		path := filepath.Join(f.Dir, file)
		if err := os.WriteFile(path, text, 0o600); err != nil {
			return nil, err
		}
		written = append(written, path)
	}
	return written, nil
}

// authorityIn reads the authority in a directory, or creates it.
func authorityIn(dir string, now time.Time) (*Authority, error) {
	certFile := filepath.Join(dir, "ca.crt")
	keyFile := filepath.Join(dir, "ca.key")
	certPEM, err := os.ReadFile(certFile)
	if errors.Is(err, fs.ErrNotExist) {
		ca, err := NewAuthority(now)
		if err != nil {
			return nil, err
		}
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return nil, err
		}
		// The key first: if the second write fails, the next call has to create a new authority.
		if err := os.WriteFile(keyFile, ca.KeyPEM, 0o600); err != nil {
			return nil, err
		}
		return ca, os.WriteFile(certFile, ca.CertPEM, 0o644)
	}
	if err != nil {
		return nil, err
	}
	keyPEM, err := os.ReadFile(keyFile)
	if err != nil {
		return nil, fmt.Errorf("%s has no key beside it: %w", certFile, err)
	}
	ca, err := ParseAuthority(certPEM, keyPEM)
	if err != nil {
		return nil, fmt.Errorf("%s and %s: %w", certFile, keyFile, err)
	}
	return ca, nil
}
