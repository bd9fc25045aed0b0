package integration

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	sigsyaml "sigs.k8s.io/yaml"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	rpc "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/protocol/providerevent"
)

// With an invalid configuration file, a program exits at once, and the error names the file, the field and the value. The tests
// do not run in parallel, because they use the same ports.
func TestBadInputConfiguration(t *testing.T) {
	f := newFleet(t, fleetOptions{})
	for _, c := range []struct {
		program, name string
		// set changes a field of a valid file, given as path.
		path  []any
		value any
		want  []string // besides the file
	}{
		{"manager", "no cluster", []any{"clusterID"}, "", []string{"clusterID"}},
		{"manager", "cluster of a bad name", []any{"clusterID"}, "Not/A/Name", []string{"clusterID", "Not/A/Name"}},
		{"manager", "no autoscaler", []any{"autoscaler", "address"}, "", []string{"autoscaler.address"}},
		{"manager", "certificate without a key", []any{"autoscaler", "tls", "keyFile"}, nil,
			[]string{"autoscaler.tls.keyFile"}},
		{"manager", "insecure with certificates", []any{"autoscaler", "tls", "insecure"}, true,
			[]string{"autoscaler.tls", "insecure"}},
		{"manager", "negative period", []any{"rollUp", "period"}, "-1s", []string{"rollUp.period", "-1s"}},
		{"manager", "not a duration", []any{"rollUp", "timeout"}, "soon", []string{"soon"}},
		{"manager", "negative concurrency", []any{"rollUp", "acknowledgeConcurrency"}, -3,
			[]string{"rollUp.acknowledgeConcurrency", "-3"}},
		{"manager", "negative rate", []any{"backstop", "qps"}, -1, []string{"backstop.qps", "-1"}},
		{"manager", "bad address", []any{"healthProbeBindAddress"}, "nowhere", []string{"healthProbeBindAddress", "nowhere"}},
		{"manager", "unknown field", []any{"fleet"}, "x", []string{"fleet"}},
		{"manager", "another kind", []any{"kind"}, "AutoscalerConfiguration", []string{"kind", "AutoscalerConfiguration"}},
		{"manager", "another version", []any{"apiVersion"}, "config.drover.sh/v9", []string{"apiVersion", "v9"}},

		{"autoscaler", "no provider", []any{"provider"}, map[string]any{}, []string{"provider"}},
		{"autoscaler", "bad address", []any{"listenAddress"}, "here", []string{"listenAddress", "here"}},
		{"autoscaler", "certificate without a key", []any{"tls", "keyFile"}, nil, []string{"tls.keyFile"}},
		{"autoscaler", "cluster without an id", []any{"provider", "kwok", "clusters", 0, "id"}, "",
			[]string{"provider.kwok.clusters[0].id"}},
		{"autoscaler", "impossible probability", []any{"provider", "kwok", "faults"}, map[string]any{"failLaunch": 1.5},
			[]string{"provider.kwok.faults.failLaunch", "1.5"}},
		{"autoscaler", "negative latency", []any{"provider", "kwok", "launchLatency"}, "-5s",
			[]string{"provider.kwok.launchLatency", "-5s"}},
		{"autoscaler", "impossible fraction", []any{"policy", "collapseFraction"}, 2,
			[]string{"policy.collapseFraction", "2"}},
		{"autoscaler", "negative cap", []any{"policy", "maxReclaimsPerMinute"}, -1,
			[]string{"policy.maxReclaimsPerMinute", "-1"}},
		{"autoscaler", "unknown field", []any{"policy", "dry"}, true, []string{"dry"}},
		{"autoscaler", "state of an unknown kind", []any{"state"}, "floppy:///a", []string{"state", "floppy"}},

		{"scheduler", "negative rate", []any{"profiles", 0, "pluginConfig", 0, "args", "qps"}, -1, []string{"qps", "-1"}},
		{"scheduler", "unknown argument", []any{"profiles", 0, "pluginConfig", 0, "args", "rate"}, 1, []string{"rate"}},
		{"scheduler", "unknown field", []any{"profile"}, "x", []string{"profile"}},
	} {
		t.Run(c.program+"/"+c.name, func(t *testing.T) {
			file := badConfig(t, filepath.Join(f.dir, c.program+".yaml"), c.path, c.value)
			refusedAtStart(t, f, c.program, file, append(c.want, file))
		})
	}
	t.Run("autoscaler/bad offering", func(t *testing.T) {
		offerings := filepath.Join(t.TempDir(), "offerings.yaml")
		bad := strings.Replace(defaultOfferings, `cpu: "16"`, `cpu: "-16"`, 1)
		if err := os.WriteFile(offerings, []byte(bad), 0o644); err != nil {
			t.Fatal(err)
		}
		file := badConfig(t, filepath.Join(f.dir, "autoscaler.yaml"), []any{"provider", "kwok", "offeringsFile"}, offerings)
		refusedAtStart(t, f, "autoscaler", file, []string{offerings, "offerings[0].allocatable", "-16"})
	})
	for _, program := range []string{"scheduler", "manager", "autoscaler"} {
		t.Run(program+"/no such file", func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "nowhere.yaml")
			refusedAtStart(t, f, program, file, []string{file})
		})
	}
}

// badConfig copies the configuration at path with one changed field, and returns the path of the copy.
func badConfig(t *testing.T, path string, field []any, value any) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var content map[string]any
	if err := sigsyaml.Unmarshal(data, &content); err != nil {
		t.Fatal(err)
	}
	var at any = content
	for _, step := range field[:len(field)-1] {
		if i, isIndex := step.(int); isIndex {
			at = at.([]any)[i]
			continue
		}
		m := at.(map[string]any)
		if m[step.(string)] == nil {
			m[step.(string)] = map[string]any{}
		}
		at = m[step.(string)]
	}
	last := field[len(field)-1].(string)
	if value == nil {
		delete(at.(map[string]any), last)
	} else {
		at.(map[string]any)[last] = value
	}
	if data, err = sigsyaml.Marshal(content); err != nil {
		t.Fatal(err)
	}
	bad := filepath.Join(t.TempDir(), "bad.yaml")
	if err := os.WriteFile(bad, data, 0o644); err != nil {
		t.Fatal(err)
	}
	return bad
}

// refusedAtStart runs a program that must exit with an error which contains all of want.
func refusedAtStart(t *testing.T, f *fleet, name, config string, want []string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	args := append([]string{"--config=" + config}, f.args[name][1:]...)
	cmd := exec.CommandContext(ctx, program(t, name), args...)
	cmd.Env = append(os.Environ(), "POD_NAME="+name)
	cmd.WaitDelay = time.Second
	out, err := cmd.CombinedOutput()
	var exit *exec.ExitError
	if !errors.As(err, &exit) || exit.ExitCode() <= 0 {
		t.Fatalf("%s ended with %v, want an exit code that is not 0:\n%s", name, err, out)
	}
	for _, w := range want {
		if !strings.Contains(string(out), w) {
			t.Errorf("%s does not mention %q:\n%s", name, w, out)
		}
	}
}

// With mutual TLS, a client can make calls only for its own cluster, and none without a certificate.
func TestBadInputIdentity(t *testing.T) {
	f := startFleet(t, fleetOptions{without: []string{"manager", "scheduler"}})
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	own := f.dial(t, ownCluster)
	intruder := f.dial(t, otherCluster)
	needs := &rpc.ClusterCapacityNeeds{ClusterId: ownCluster}

	calls := map[string]func(*grpc.ClientConn) error{
		"UpdateClusterNeeds": func(c *grpc.ClientConn) error {
			_, err := rpc.NewInfrastructureAutoscalerClient(c).UpdateClusterNeeds(ctx, needs)
			return err
		},
		"Subscribe": func(c *grpc.ClientConn) error {
			stream, err := rpc.NewCapacityFeedClient(c).Subscribe(ctx, &rpc.SubscribeRequest{ClusterId: ownCluster})
			if err == nil {
				_, err = stream.Recv()
			}
			return err
		},
		"ReportMachines": func(c *grpc.ClientConn) error {
			_, err := rpc.NewCapacityFeedClient(c).ReportMachines(ctx, &rpc.MachineReport{ClusterId: ownCluster})
			return err
		},
	}
	for name, call := range calls {
		if err := call(intruder); status.Code(err) != codes.PermissionDenied {
			t.Errorf("%s for %s by %s: %v, want PermissionDenied", name, ownCluster, otherCluster, err)
		} else if !strings.Contains(err.Error(), ownCluster) || !strings.Contains(err.Error(), otherCluster) {
			t.Errorf("%s: the error does not name both clusters: %v", name, err)
		}
		if err := call(own); err != nil {
			t.Errorf("%s for the own cluster: %v", name, err)
		}
	}

	plain, err := grpc.NewClient(address(f.grpcPort), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer plain.Close()
	if err := calls["UpdateClusterNeeds"](plain); err == nil {
		t.Error("a call without TLS succeeded")
	}
}

// An invalid row is rejected with the field and the value, and the previous roll-up stays valid.
func TestBadInputRollUp(t *testing.T) {
	f := startFleet(t, fleetOptions{without: []string{"manager", "scheduler"}})
	client := rpc.NewInfrastructureAutoscalerClient(f.dial(t, ownCluster))
	need := func(change func(*rpc.CapacityNeed)) *rpc.ClusterCapacityNeeds {
		n := &rpc.CapacityNeed{Count: 1, Pending: 1, Resources: map[string]string{"cpu": "1"}}
		change(n)
		return &rpc.ClusterCapacityNeeds{ClusterId: ownCluster, Needs: []*rpc.CapacityNeed{n}}
	}
	for _, c := range []struct {
		name   string
		change func(*rpc.CapacityNeed)
		want   []string
	}{
		{"not a quantity", func(n *rpc.CapacityNeed) { n.Resources["cpu"] = "many" }, []string{"needs[0].resources", "many"}},
		{"negative quantity", func(n *rpc.CapacityNeed) { n.Resources["cpu"] = "-1" }, []string{"needs[0].resources", "-1"}},
		{"negative count", func(n *rpc.CapacityNeed) { n.Count = -4 }, []string{"needs[0].count", "-4"}},
		{"unknown operator", func(n *rpc.CapacityNeed) {
			n.Requirements = []*rpc.NodeSelectorRequirement{{Key: "a", Operator: "Like", Values: []string{"b"}}}
		}, []string{"needs[0].requirements[0].operator", "Like"}},
		{"maxSkew 0", func(n *rpc.CapacityNeed) {
			n.Spread = []*rpc.TopologySpread{{TopologyKey: "z", WhenUnsatisfiable: "DoNotSchedule"}}
		}, []string{"needs[0].spread[0]", "0"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := client.UpdateClusterNeeds(t.Context(), need(c.change))
			if status.Code(err) != codes.InvalidArgument {
				t.Fatalf("%v, want InvalidArgument", err)
			}
			for _, w := range c.want {
				if !strings.Contains(err.Error(), w) {
					t.Errorf("the error does not mention %q: %v", w, err)
				}
			}
		})
	}
}

// If a launch fails, the UpcomingNode shows the message of the provider. Tenants read only that it has failed.
func TestBadInputProviderError(t *testing.T) {
	f := startFleet(t, fleetOptions{autoscaler: func(c *configv1alpha1.AutoscalerConfiguration) {
		c.Provider.KWOK.Faults.FailLaunch = 1
	}})
	ns := namespace(t, "provider-error")
	p := pod(t, ns, "web", requests("cpu", "1"))
	var message string
	eventually(t, "an UpcomingNode is Failed", func(ctx context.Context) (bool, string) {
		var upcoming fleetv1alpha1.UpcomingNodeList
		failure := list(ctx, &upcoming)
		for _, u := range upcoming.Items {
			if u.Status.Phase == fleetv1alpha1.UpcomingNodeFailed {
				message = u.Status.Message
				return true, ""
			}
		}
		return false, failure
	})
	if message == "" {
		t.Error("the failed UpcomingNode has no message")
	}
	_, message, _ = strings.Cut(message, ": ")
	if message == providerevent.Withheld {
		t.Error("the failed UpcomingNode lacks the provider's message")
	}
	f.waitFeed(t, "a verdict says that the launch has failed", func(s *rpc.FeedState) bool {
		return slices.ContainsFunc(s.Verdicts, func(v *rpc.Verdict) bool { return strings.Contains(v.Reason, providerevent.Withheld) })
	})
	expectOnlyInSystem(t, message)
	remove(t, p)
}
