//go:build race

package simulate

func init() {
	randomClusters = 30
	serviceClusters = 4
	faultyClusters = 2
	mostRecords = 1
	settlingClusters = 1
	unplannedClusters = 2
	scaleDownSizes = scaleDownSizes[:1]
	backupHistories = map[string]string{"a drain was taken back": backupHistories["a drain was taken back"]}
	agreement.wastePercent = 100 // the run without the race detector has the same seeds, and enough for a share
}
