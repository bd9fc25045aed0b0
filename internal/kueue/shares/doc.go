// Package shares computes the quotas of the ClusterQueues and Cohorts that follow the stock: those that their administrator would write for
// the machines that exist. It does no I/O, and it never chooses which workload runs or is preempted: Kueue does.
//
// Measure finds what the fleet can carry in each flavor, and Steady hides short changes of that. Divide gives each follower its share.
// Written and Lower convert between an object and the administrator's numbers, which an annotation keeps. Start reading at Divide.
package shares
