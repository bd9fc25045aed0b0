package pricing

import (
	"math"
	"strconv"
	"strings"
)

// Format returns an amount with two decimals. An amount below 1 gets up to four, as small nodes cost less than a cent an hour.
func Format(amount float64) string {
	if math.Abs(amount) >= 1 {
		return strconv.FormatFloat(amount, 'f', 2, 64)
	}
	return strings.TrimSuffix(strings.TrimSuffix(strconv.FormatFloat(amount, 'f', 4, 64), "0"), "0")
}
