//go:build race

package simulate

func init() { randomClusters, serviceClusters, faultyClusters, formerFindings = 30, 4, 2, 1 }
