//go:build race

package simulate

func init() { randomClusters, serviceClusters = 30, 4 }
