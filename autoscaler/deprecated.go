package autoscaler

import "context"

// Survey lists the machines of every known cluster, and compares them with the records. It logs the lists that fail.
//
// Deprecated: Use Run, which does this once in each Policy.SurveyPeriod.
func (r *Runner) Survey(ctx context.Context) {
	for key, err := range r.clusters(ctx) {
		if err == nil {
			err = r.list(ctx, clusterOf(key))
		}
		if err != nil && ctx.Err() == nil {
			r.log.Error(err, "Surveying a cluster", "cluster", clusterOf(key))
		}
	}
}
