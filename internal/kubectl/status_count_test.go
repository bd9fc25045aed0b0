package kubectl

import "testing"

func TestACountIsShownAsFarAsItIsKnown(t *testing.T) {
	for o, want := range map[Offering]string{
		{Available: 7}:                           "7",
		{Available: 7, Stock: "Exact"}:           "7",
		{Available: 896, Stock: "Rounded"}:       "896 or more",
		{Available: 1_000_000, Stock: "Unknown"}: "unknown",
		{Stock: "Unknown"}:                       "0",
	} {
		if got := o.count(); got != want {
			t.Errorf("%+v is shown as %q, want %q", o, got, want)
		}
	}
}
