// Package files has the files through which the benchmark and the program under test talk. The last release's program reads
// and writes them, too, so their JSON form has to stay the same. Start reading at Server, then Scenario.
package files

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
)

// Server is the input of an autoscaler that serves on the loopback interface.
type Server struct {
	// Address is that of gRPC. DebugAddress serves /heap and /debug/pprof.
	Address, DebugAddress string
	// State is the directory of the store, and Journal the file of the provider.
	State, Journal string
	Policy         configv1alpha1.PolicyConfig
	Offerings      []configv1alpha1.Offering
	// Machines are those that each cluster has from the start.
	Machines []Machine
}

// Machine is a machine that each cluster has.
type Machine struct{ Name, Offering, Domain string }

// MachineID returns the ID of a Machine in one cluster.
func MachineID(cluster, name string) string { return cluster + "-" + name }

// Call is a line of the journal: the provider has launched or terminated a machine.
type Call struct {
	At         time.Time
	Request    provider.Request
	Terminated bool
}

// Scenario is the input of an engine that runs in virtual time.
type Scenario struct {
	Policy    configv1alpha1.PolicyConfig
	Offerings []configv1alpha1.Offering
	// Record is the stored state of the cluster; empty if it has no machines.
	Record []byte
	// WarmUp is not measured.
	WarmUp   []Step
	Measured Step
	// Limit is the CPU time after which the measured step is given up.
	Limit time.Duration
}

// Step is an encoded roll-up that arrives After the previous step. The step ends when the engine has nothing to do for Quiet.
type Step struct {
	RollUp       []byte
	After, Quiet time.Duration
}

// Plans is the result of a Scenario.
type Plans struct {
	// GivenUp: the step has reached the limit. The other fields are not set then.
	GivenUp bool
	// CPU is the time of all passes, and Longest that of one.
	CPU, Longest time.Duration
	Launches     int
	// Searches is how many plans have searched for savings. Wasteful: one has found a saving.
	Searches int
	Wasteful bool
}

// Write writes a value as JSON.
func Write(path string, value any) error {
	data, err := json.Marshal(value)
	if err != nil {
		return fmt.Errorf("encoding %s: %w", path, err)
	}
	return os.WriteFile(path, data, 0o600)
}

// Read is the inverse of Write.
func Read(path string, value any) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(data, value); err != nil {
		return fmt.Errorf("decoding %s: %w", path, err)
	}
	return nil
}

// ReadJournal returns the calls in a journal, which may not exist yet. It leaves out a line that is still being written.
func ReadJournal(path string) ([]Call, error) {
	data, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var calls []Call
	for line := range bytes.Lines(data[:bytes.LastIndexByte(data, '\n')+1]) {
		var call Call
		if err := json.Unmarshal(line, &call); err != nil {
			return nil, fmt.Errorf("decoding line %d of %s: %w", len(calls)+1, path, err)
		}
		calls = append(calls, call)
	}
	return calls, nil
}

// Offerings converts offerings for a provider.
func Offerings(configured []configv1alpha1.Offering) ([]provider.Offering, error) {
	var offerings []provider.Offering
	for i := range configured {
		offering, err := provider.OfferingFrom(&configured[i])
		if err != nil {
			return nil, fmt.Errorf("offering %s: %w", configured[i].Name, err)
		}
		offerings = append(offerings, offering)
	}
	return offerings, nil
}
