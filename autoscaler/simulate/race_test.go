//go:build race

package simulate

func init() { randomClusters, serviceClusters, faultyClusters, mostRecords = 30, 4, 2, 1 }
