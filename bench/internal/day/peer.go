package day

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os/exec"

	"github.com/drover-sh/drover/internal/simulate"
)

// SimulateWithPeer runs the day of a seed with kube-scheduler and another autoscaler. It starts the program, which has to answer each
// simulate.PeerTurn on its standard input with a simulate.PeerReply, as JSON, and to exit when the input ends.
func SimulateWithPeer(ctx context.Context, seed uint64, shape Shape, program *exec.Cmd) (*simulate.Result, error) {
	in, inErr := program.StdinPipe()
	out, outErr := program.StdoutPipe()
	if err := errors.Join(inErr, outErr); err != nil {
		return nil, fmt.Errorf("connecting to %s: %w", program.Path, err)
	}
	if err := program.Start(); err != nil {
		return nil, fmt.Errorf("starting %s: %w", program.Path, err)
	}
	encoder := json.NewEncoder(in)
	decoder := json.NewDecoder(out)
	decoder.DisallowUnknownFields()
	peer := func(turn *simulate.PeerTurn) (*simulate.PeerReply, error) {
		if err := encoder.Encode(turn); err != nil {
			return nil, err
		}
		reply := &simulate.PeerReply{}
		return reply, decoder.Decode(reply)
	}
	result, err := simulateWith(ctx, seed, shape, KubeScheduler, simulate.Options{Peer: peer})
	return result, errors.Join(err, in.Close(), program.Wait())
}

// maxDifference is by how much the load of a day may differ between two autoscalers. It differs because pods wait for nodes, and are replaced.
const maxDifference = 0.02

// CheckComparable returns an error if another autoscaler has not served the same day as Drover, so that their bills cannot be compared.
func CheckComparable(drover, peer *simulate.Result) error {
	var errs []error
	if peer.Pending > 0 || peer.NodesKilled > 0 || peer.EvictionsOfJobs > 0 {
		errs = append(errs, fmt.Errorf("%d pending pods, %d killed nodes and %d evictions of Jobs, want none", peer.Pending, peer.NodesKilled, peer.EvictionsOfJobs))
	}
	if math.Abs(peer.PodDays/drover.PodDays-1) > maxDifference {
		errs = append(errs, fmt.Errorf("pods were Ready for %.1f days, and for %.1f with Drover", peer.PodDays, drover.PodDays))
	}
	if math.Abs(peer.BoundTotal/drover.BoundTotal-1) > maxDifference {
		errs = append(errs, fmt.Errorf("the bound is $%.2f, and $%.2f with Drover", peer.BoundTotal, drover.BoundTotal))
	}
	if peer.CostTotal < peer.BoundTotal {
		errs = append(errs, fmt.Errorf("the bill of $%.2f is below the bound of $%.2f", peer.CostTotal, peer.BoundTotal))
	}
	return errors.Join(errs...)
}
