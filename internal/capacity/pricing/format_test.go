package pricing

import "testing"

func TestSmallAmountsKeepTheirDigits(t *testing.T) {
	for amount, want := range map[float64]string{0: "0.00", 0.0042: "0.0042", 0.096: "0.096", 0.5: "0.50", 0.99999: "1.00", 55.041: "55.04"} {
		if got := Format(amount); got != want {
			t.Errorf("Format(%v) is %s, want %s", amount, got, want)
		}
	}
}
