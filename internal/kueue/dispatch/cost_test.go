package dispatch

import (
	"fmt"
	"testing"
	"time"
)

// crowdedFleet has so many workloads that wait for three racks, which are sold out.
func crowdedFleet(b *testing.B, waiting int, collect bool) *fleet {
	f := newFleet(b)
	f.offer("h100-east", "r1", 0, time.Minute, 1, "east")
	f.offer("h100-west", "r2", 0, time.Minute, 1, "west")
	f.offer("a100", "r3", 0, time.Minute, 1, "east", "west")
	for i := range waiting {
		f.submitInRack(fmt.Sprint("waiting-", i), int32(1+i%8))
	}
	f.dispatcher.CollectAfter = 24 * time.Hour
	f.pass()
	if collect {
		f.now = f.now.Add(f.dispatcher.CollectAfter)
		f.pass()
	}
	if _, decisions := f.decide(); len(decisions) != waiting {
		b.Fatalf("%d decisions about %d workloads", len(decisions), waiting)
	}
	return f
}

// BenchmarkPass compares the decisions about 1,000 waiting workloads with those about 100. They take turns, so that both meet the same load
// of the machine.
//
//	go test -run '^$' -p 1 -bench 'BenchmarkPass$' -benchtime 30x -count 3 ./internal/kueue/dispatch
//
// On two cores, the larger pass took 7 to 10 times as long as the smaller one, and at most 377 ms on the clock.
func BenchmarkPass(b *testing.B) {
	for _, name := range []string{"wait", "collect"} {
		b.Run(name, func(b *testing.B) {
			few := crowdedFleet(b, 100, name == "collect")
			many := crowdedFleet(b, 1000, name == "collect")
			var ofFew, ofMany time.Duration
			for b.Loop() {
				start := time.Now()
				for range 10 {
					few.decide()
				}
				between := time.Now()
				many.decide()
				ofFew += between.Sub(start) / 10
				ofMany += time.Since(between)
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(ofFew.Seconds()*1000/float64(b.N), "ms/100")
			b.ReportMetric(ofMany.Seconds()*1000/float64(b.N), "ms/1000")
			b.ReportMetric(float64(ofMany)/float64(ofFew), "ratio")
		})
	}
}
