package commandprovider

import (
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/capacity/wellknown"
)

// Config has the flags of drover-provider-command, whose help describes them.
type Config struct {
	Launch, Terminate, List          string
	Offerings, State                 string
	Clusters, LateLabels             []string
	Timeout, ListTimeout, ListPeriod time.Duration
	Parallel                         int
}

func (c *Config) check() error {
	return errors.Join(
		executable("--launch", c.Launch), executable("--terminate", c.Terminate), executable("--list", c.List),
		positive("--timeout", c.Timeout), positive("--list-timeout", c.ListTimeout), positive("--list-period", c.ListPeriod),
		positive("--parallel", c.Parallel), c.checkClusters(),
	)
}

func (c *Config) checkClusters() error {
	if len(c.Clusters) == 0 || slices.Contains(c.Clusters, "") {
		return fmt.Errorf("--cluster %q: must not be empty", c.Clusters)
	}
	return nil
}

func executable(flag, program string) error {
	if _, err := exec.LookPath(program); err != nil {
		return fmt.Errorf("%s %q: must be an executable file, without arguments: %w", flag, program, errors.Unwrap(err))
	}
	return nil
}

func positive[T int | time.Duration](flag string, value T) error {
	if value <= 0 {
		return fmt.Errorf("%s %v: must be positive", flag, value)
	}
	return nil
}

// checkLabels returns an error if a kubelet would not start with the labels of an offering in a domain.
func (c *Config) checkLabels(offering, domain string, labels map[string]string) error {
	for _, key := range wellknown.RefusedByKubelet(labels) {
		if !slices.Contains(c.LateLabels, key) {
			return fmt.Errorf("offering %s in %s: a kubelet does not start with the label %s: use another key, or set it on the Node yourself and "+
				"name it in --late-label", offering, domain, key)
		}
	}
	return nil
}

func (c *Config) checkOfferings(offerings []provider.Offering) error {
	var errs []error
	for _, o := range offerings {
		for _, d := range o.Domains {
			errs = append(errs, c.checkLabels(o.Name, d.Name, labels.Merge(o.Labels, d.Labels)))
		}
	}
	return errors.Join(errs...)
}
