// Package shares computes the quotas of the ClusterQueues and Cohorts that follow the stock: those that their administrator would write for
// the machines that exist. It does no I/O, and it never chooses which workload runs or is preempted: Kueue does.
//
// Measure finds what the fleet can carry in each flavor, and StableSupply hides short changes of that. Divide gives each follower its share.
// Written and Lower convert between an object and the administrator's numbers, which an annotation keeps. Start reading at Divide.
//
// Kueue preempts, lends and admits in part only for quota. To do that in the check would repeat Kueue's policies, so Drover lowers the quota
// instead. The lowered quota is an upper bound of what the fleet can carry. It excludes no workload that could run, while a fixed share for each
// cohort would leave machines idle. No gang gets quota to collect machines: it would overdraw its cohort, and Kueue's next preemption would
// evict too many. While a cloud is sold out, waiting workloads get quota for each new try, and are queued again after it.
package shares
