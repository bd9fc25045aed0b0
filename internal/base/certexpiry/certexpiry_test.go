package certexpiry

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
)

// write replaces a file by certificates that expire at these Unix times.
func write(t *testing.T, path string, expiries ...int64) {
	t.Helper()
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	data := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})
	for _, at := range expiries {
		template := &x509.Certificate{NotAfter: time.Unix(at, 0)}
		der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
		if err != nil {
			t.Fatal(err)
		}
		data = append(data, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...)
	}
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestTheMetricFollowsTheFile(t *testing.T) {
	for name, test := range map[string]struct {
		add  func(c *Collector, name, path string)
		want float64
	}{
		"a chain expires with its first certificate": {add: (*Collector).AddChain, want: 1000},
		"authorities expire with the last one":       {add: (*Collector).AddAuthorities, want: 3000},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "tls.crt")
			c := New("drover")
			test.add(c, "tls", path)
			test.add(c, "not set", "")
			if n := testutil.CollectAndCount(c); n != 0 {
				t.Errorf("without a file, there are %d series", n)
			}
			write(t, path, 2000, 1000, 3000)
			if got := testutil.ToFloat64(c); got != test.want {
				t.Errorf("it expires at %v, want %v", got, test.want)
			}
			write(t, path, 4000)
			if got := testutil.ToFloat64(c); got != 4000 {
				t.Errorf("after a renewal, it expires at %v, want 4000", got)
			}
		})
	}
}
