package mathutil

// RandomSequence is the state of the generator SplitMix64. Any value is a seed.
type RandomSequence uint64

// Next returns a number from 0 to below 1.
func (s *RandomSequence) Next() float64 {
	*s += 0x9e3779b97f4a7c15
	z := uint64(*s^*s>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return float64((z^z>>31)>>11) / (1 << 53)
}

// Below returns a number from 0 to below n.
func (s *RandomSequence) Below(n int) int { return int(s.Next() * float64(n)) }

// Shuffle changes the order of a list.
func Shuffle[T any](s *RandomSequence, list []T) {
	for i := range list {
		j := s.Below(i + 1)
		list[i], list[j] = list[j], list[i]
	}
}
