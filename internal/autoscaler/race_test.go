//go:build race

package autoscaler

func init() { raceDetector = true }
