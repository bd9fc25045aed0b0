package server

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/gzip"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/protocol"
	"github.com/drover-sh/drover/internal/protocol/grpcserver"
	"github.com/drover-sh/drover/internal/protocol/mtls"
	"github.com/drover-sh/drover/internal/protocol/wire"
)

func init() { grpcserver.LimitDecompression() }

const (
	updateNeeds    = fleetpb.InfrastructureAutoscaler_UpdateClusterNeeds_FullMethodName
	applyChange    = fleetpb.RollUpChanges_ApplyChange_FullMethodName
	reportMachines = fleetpb.CapacityFeed_ReportMachines_FullMethodName
	reportRoom     = fleetpb.FleetDispatch_ReportRoom_FullMethodName
)

// nested encodes a value in the fields with these numbers, of which the first is the outermost.
func nested(value []byte, path ...protowire.Number) []byte {
	for _, number := range slices.Backward(path) {
		value = protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), value)
	}
	return value
}

// empties encodes n empty values of a field.
func empties(n int, number protowire.Number) []byte { return bytes.Repeat(nested(nil, number), n) }

// send calls a method with encoded fields, for the cluster east.
func (s *single) send(t *testing.T, method string, fields []byte, options ...grpc.CallOption) error {
	var m emptypb.Empty
	m.ProtoReflect().SetUnknown(append(nested([]byte("east"), 1), fields...))
	return s.conn.Invoke(t.Context(), method, &m, &emptypb.Empty{}, options...)
}

// allocated returns the bytes that the process allocates during f.
func allocated(f func()) int64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return int64(after.TotalAlloc - before.TotalAlloc)
}

func expectInvalid(t *testing.T, err error, want string) {
	t.Helper()
	if status.Code(err) != codes.InvalidArgument || !strings.Contains(err.Error(), want) {
		t.Errorf("got %.300v, want InvalidArgument with %q", err, want)
	}
}

func TestSmallMessagesWithManyRowsAreRefusedInLittleMemory(t *testing.T) {
	s := startSingle(t)
	rows := empties(260_000, 3)
	took := allocated(func() {
		var calls sync.WaitGroup
		for range mtls.MaxCalls {
			calls.Go(func() { expectInvalid(t, s.send(t, updateNeeds, rows), "needs: 260000 entries: must be at most 10240") })
		}
		calls.Wait()
	})
	if took > 100<<20 {
		t.Errorf("the client and the server have allocated %d MiB", took>>20)
	}
}

func TestEveryMethodAndStreamCountsItsMessages(t *testing.T) {
	s := startSingle(t)
	for service, info := range s.services {
		for _, method := range info.Methods {
			t.Run(method.Name, func(t *testing.T) {
				err := s.send(t, "/"+service+"/"+method.Name, nested(make([]byte, protocol.MaxText+1), 1))
				expectInvalid(t, err, "cluster_id: a text of 262145 bytes")
			})
		}
	}
	err := s.send(t, fleetpb.CapacityFeed_Subscribe_FullMethodName, nested(make([]byte, protocol.MaxStreamRequest), 99))
	if status.Code(err) != codes.ResourceExhausted {
		t.Errorf("a large request of a stream: got %v", err)
	}
}

func TestNestedAndCompressedPartsAreCounted(t *testing.T) {
	const tooMany = protocol.MaxElements + 1
	s := startSingle(t)
	later := func(depth int) []byte { return nested(nested(nil, slices.Repeat([]protowire.Number{5}, depth)...), 2) }
	for name, c := range map[string]struct {
		method string
		fields []byte
		want   string
	}{
		"one row too many":       {updateNeeds, empties(protocol.MaxRows+1, 3), "needs: 10241 entries"},
		"rows before a fault":    {updateNeeds, append(empties(protocol.MaxRows+1, 3), 0xff), "needs: 10241 entries"},
		"a field that is merged": {applyChange, bytes.Repeat(nested(nil, 3, 3), protocol.MaxRows+1), "needs: 10241 entries"},
		"an encoded row":         {applyChange, nested(empties(tooMany, 6), 4), "needs: 500001 of"},
		"a map in a list":        {reportMachines, nested(empties(tooMany, 7), 2), "machines: 500002 of"},
		"a long entry of a map":  {reportMachines, nested(make([]byte, protocol.MaxText), 2, 7, 1), "machines.labels: a text of"},
		"lists in lists":         {reportRoom, nested(empties(tooMany, 3), 3, 2, 2), "queues: 500004 of"},
		"a deep chain":           {reportRoom, later(1000), "later: a message at depth 17"},
		"many chains":            {reportRoom, bytes.Repeat(later(10), 60_000), "600000 nested messages"},
	} {
		for _, compressor := range []string{encoding.Identity, protocol.Zstd, gzip.Name} {
			t.Run(name+"/"+compressor, func(t *testing.T) {
				expectInvalid(t, s.send(t, c.method, c.fields, grpc.UseCompressor(compressor)), c.want)
			})
		}
	}
}

// gRPC stops reading these messages before their end. The test hangs if they keep their turn.
func TestMessagesThatExpandTooMuchDoNotBlockLaterOnes(t *testing.T) {
	s := startSingle(t)
	fields := nested(make([]byte, protocol.MaxMessage), 99)
	for _, compressor := range []string{protocol.Zstd, gzip.Name, protocol.Zstd} {
		if err := s.send(t, updateNeeds, fields, grpc.UseCompressor(compressor)); status.Code(err) != codes.ResourceExhausted {
			t.Errorf("%s: got %v", compressor, err)
		}
	}
}

// The budget of package grpcserver relies on the estimate. The test also counts garbage and the client's memory, so it allows more.
func TestAnInvalidMessageWithinTheLimitsTakesAboutItsEstimate(t *testing.T) {
	const many = protocol.MaxElements / 5
	s := startSingle(t)
	needs := &fleetpb.ClusterCapacityNeeds{}
	report := &fleetpb.MachineReport{}
	noName := nested(nil, 3, 2)
	set := func(i int) []byte { return nested(nested(fmt.Append(nil, i), 18, 1), 3) }
	var splitRow []byte
	for i := range protocol.MaxRows - 1 {
		splitRow = append(splitRow, set(i)...)
	}
	for name, c := range map[string]struct {
		method string
		kind   proto.Message
		fields []byte
	}{
		"every row":         {updateNeeds, needs, bytes.Repeat(nested(empties(10, 1), 3), protocol.MaxRows)},
		"tolerations":       {updateNeeds, needs, nested(empties(many, 6), 3)},
		"quotas":            {updateNeeds, needs, empties(many, 11)},
		"small maps":        {updateNeeds, needs, append(nested(bytes.Repeat(nested(nil, 12, 2), many), 3), noName...)},
		"a split row":       {updateNeeds, needs, append(splitRow, noName...)},
		"every observation": {reportMachines, report, empties(many, 2)},
		"quoted texts":      {reportMachines, report, bytes.Repeat(nested(append(nested([]byte("m"), 1), nested(make([]byte, protocol.MaxText), 2)...), 2), 16)},
		"every flavor":      {reportRoom, &fleetpb.RoomReport{}, nested(empties(many, 2), 3, 2)},
	} {
		t.Run(name, func(t *testing.T) {
			estimate := must(protocol.CheckEncoded(c.kind.ProtoReflect().Descriptor(), c.fields))
			var err error
			took := allocated(func() { err = s.send(t, c.method, c.fields) })
			t.Logf("%d MiB, with an estimate of %d MiB", took>>20, estimate>>20)
			if status.Code(err) != codes.InvalidArgument || len(err.Error()) > 8<<10 || took > 2*estimate+64<<20 {
				t.Errorf("got %.200v, want a short InvalidArgument in little memory", err)
			}
		})
	}
}

// BenchmarkCounting reports the time for counting a roll-up as a share of the time for decoding it.
func BenchmarkCounting(b *testing.B) {
	for _, services := range []int{20, 200, 5000} {
		b.Run(fmt.Sprint(services, " rows"), func(b *testing.B) {
			rollup := podneeds.NewRollup()
			rollup.UpsertNode(builders.Node("n").Machine("m").Obj())
			for i := range services {
				pod := servicePod(i)
				pod.Spec.NodeName = "n"
				if err := rollup.UpsertPod(pod); err != nil {
					b.Fatal(err)
				}
			}
			m := wire.SnapshotToProto(rollup.Snapshot())
			if len(m.GetNeeds()) != services {
				b.Fatalf("%d rows", len(m.GetNeeds()))
			}
			m.Standing = survey(services/2, 20)
			data := must(proto.Marshal(m))
			var counting time.Duration
			for b.Loop() {
				start := time.Now()
				must(protocol.CheckEncoded(m.ProtoReflect().Descriptor(), data))
				counting += time.Since(start)
				if err := proto.Unmarshal(data, m); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(counting)/float64(b.Elapsed()-counting), "count/decode")
			b.ReportMetric(float64(len(data)), "bytes")
		})
	}
}
