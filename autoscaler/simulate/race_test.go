//go:build race

package simulate

func init() { randomClusters = 30 }
