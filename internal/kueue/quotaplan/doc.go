// Package quotaplan models the quota of a Kueue cohort over time. From the time limits, it finds when each waiting workload gets its quota,
// whether that start is firm, and which workloads can move to the front of a StrictFIFO queue without delaying another.
//
// A firm start assumes plain StrictFIFO, and only the quota that no other queue can keep. So it relies on no move, and stays valid when jobs end
// early. It counts each earlier workload in all flavors that it may take. If Kueue may have to preempt, each admission also gets the longest
// grace period of the possible victims.
//
// It knows neither Kueue's objects nor nodes, and has no clock: all times are durations from now. Package backfill reads the objects, and
// applies the plan. Start reading at Cohort.Plan.
package quotaplan
