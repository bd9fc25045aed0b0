// Package certexpiry has the metric that says when the certificates of a program expire. It never validates a certificate. Start reading at
// Collector.
package certexpiry

import (
	"crypto/x509"
	"encoding/pem"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/drover-sh/drover/internal/base/limited"
)

// Collector has a series for each certificate. It reads the files at each scrape, as they are renewed while the program runs.
type Collector struct {
	desc *prometheus.Desc

	mu sync.Mutex
	// expiries are by the name of the certificate. Each returns the zero time if the expiry is unknown.
	expiries map[string]func() time.Time
}

// New returns the collector of the metric with this prefix, such as drover_autoscaler.
func New(prefix string) *Collector {
	const help = "When a certificate expires. The label is its field in the configuration."
	return &Collector{
		desc:     prometheus.NewDesc(prefix+"_certificate_expiry_timestamp_seconds", help, []string{"certificate"}, nil),
		expiries: map[string]func() time.Time{},
	}
}

// Add adds a certificate. It has no series while expiry returns the zero time.
func (c *Collector) Add(name string, expiry func() time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.expiries[name] = expiry
}

// AddChain adds a file with a certificate and its issuers, which expires with the first of them. The path may be empty.
func (c *Collector) AddChain(name, path string) {
	c.Add(name, func() time.Time { return First(read(path)) })
}

// AddAuthorities adds a file of trusted authorities. It expires with the last of them, as an old one stays there after a renewal.
func (c *Collector) AddAuthorities(name, path string) {
	c.Add(name, func() time.Time {
		authorities := read(path)
		if len(authorities) == 0 {
			return time.Time{}
		}
		return slices.MaxFunc(authorities, byExpiry).NotAfter
	})
}

// First returns when the first of the certificates expires, or the zero time if there are none.
func First(chain []*x509.Certificate) time.Time {
	if len(chain) == 0 {
		return time.Time{}
	}
	return slices.MinFunc(chain, byExpiry).NotAfter
}

func byExpiry(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }

// read returns the valid certificates of a PEM file. The code that uses the file reports its errors.
func read(path string) (certificates []*x509.Certificate) {
	data, _ := limited.ReadFile(path, limited.File)
	for {
		block, rest := pem.Decode(data)
		if block == nil {
			return certificates
		}
		if certificate, err := x509.ParseCertificate(block.Bytes); err == nil {
			certificates = append(certificates, certificate)
		}
		data = rest
	}
}

// Describe implements prometheus.Collector.
func (c *Collector) Describe(ch chan<- *prometheus.Desc) { ch <- c.desc }

// Collect implements prometheus.Collector.
func (c *Collector) Collect(ch chan<- prometheus.Metric) {
	c.mu.Lock()
	expiries := maps.Clone(c.expiries)
	c.mu.Unlock()
	for name, expiry := range expiries {
		if at := expiry(); !at.IsZero() {
			ch <- prometheus.MustNewConstMetric(c.desc, prometheus.GaugeValue, float64(at.Unix()), name)
		}
	}
}
