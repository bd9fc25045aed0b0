// Package machines runs the controllers of Karpenter and Cluster API with a simulated cloud, for tests and the playground. Start reading at
// Controllers, or at AWS.
package machines

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/process"
)

// Settings of the simulated cloud: see hack/machines/karpenter and hack/machines/infrastructure.
type Settings struct {
	// Stock is the number of machines by type/zone. Others are unlimited.
	Stock map[string]int `json:"stock,omitempty"`
	// Latency of a launch.
	Latency metav1.Duration `json:"latency,omitzero"`
	// Failure is the error of all launches. Default: launches succeed.
	Failure string `json:"failure,omitempty"`
}

// Controllers are processes that share a simulated cloud.
type Controllers struct {
	group    *process.Group
	settings string
	parts    []*part
}

type part struct {
	process.Spec
	health  string
	process *process.Process
}

func newControllers(group *process.Group) (*Controllers, error) {
	c := &Controllers{group: group, settings: filepath.Join(group.LogDir(), "machines.json")}
	return c, c.Set(Settings{})
}

// add adds a program in bin/machines that serves /readyz on the port health.
func (c *Controllers) add(root, program string, health int, env []string, args ...string) {
	spec := process.Spec{Name: program, Path: filepath.Join(root, "bin/machines", program), Env: append(env, "MACHINES_FILE="+c.settings), Args: args}
	c.parts = append(c.parts, &part{Spec: spec, health: fmt.Sprintf("http://127.0.0.1:%d/readyz", health)})
}

func freePorts(n int) (out []int, err error) {
	for range n {
		port, err := process.FreePort()
		if err != nil {
			return nil, err
		}
		out = append(out, port)
	}
	return out, nil
}

// Set changes the settings of the simulated cloud, for later launches.
func (c *Controllers) Set(s Settings) error { return writeJSON(c.settings, s) }

// writeJSON replaces a file in one step, as other processes read it.
func writeJSON(file string, value any) error {
	data, err := json.Marshal(value)
	if err == nil {
		err = os.WriteFile(file+".new", data, 0o600)
	}
	if err == nil {
		err = os.Rename(file+".new", file)
	}
	return err
}

// SetStock sets the stock to that of the offerings. The simulated clouds have no racks: the stock of a zone is the sum of its racks.
func (c *Controllers) SetStock(offerings []configv1alpha1.Offering) error {
	s := Settings{Stock: map[string]int{}}
	for _, o := range offerings {
		for _, d := range o.Domains {
			s.Stock[o.InstanceType+"/"+d.Labels[corev1.LabelTopologyZone]] += int(d.Stock)
		}
	}
	return c.Set(s)
}

// Start starts the processes that are not running, and waits until all are ready.
func (c *Controllers) Start(ctx context.Context) (err error) {
	for _, p := range c.parts {
		if p.process == nil {
			if p.process, err = c.group.Start(p.Spec); err != nil {
				return err
			}
		}
	}
	for _, p := range c.parts {
		if err := p.process.WaitReady(ctx, p.health); err != nil {
			return err
		}
	}
	return nil
}

// Kill kills the processes of these programs. Without names, it kills all.
func (c *Controllers) Kill(programs ...string) (err error) {
	for _, p := range c.parts {
		if p.process != nil && (len(programs) == 0 || slices.Contains(programs, p.Name)) {
			err = errors.Join(err, p.process.Kill())
			p.process = nil
		}
	}
	return err
}
