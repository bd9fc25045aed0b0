package nodelabels

import (
	"maps"
	"strings"
	"testing"

	"github.com/drover-sh/drover/capacity"
)

// parse reads requirements such as "team In a b; tier Exists".
func parse(text string) (out []capacity.Requirement) {
	for part := range strings.SplitSeq(text, ";") {
		if words := strings.Fields(part); len(words) > 0 {
			out = append(out, capacity.Requirement{Key: words[0], Operator: capacity.Operator(words[1]), Values: words[2:]})
		}
	}
	return out
}

func TestAValueMeetsTheChoicesAndWhatIsWanted(t *testing.T) {
	type labels = map[string]string
	for _, c := range []struct {
		choices, wanted string
		changed         labels
		ok              bool
	}{
		{"", "", nil, true},
		{"team Exists", "team In a; arch In amd64", nil, true},
		{"team Exists", "team In c b", labels{"team": "b"}, true},
		{"team Exists", "team In b; arch In arm64", nil, false},
		{"team Exists", "team DoesNotExist", nil, false},
		{"team Exists", "team NotIn a 0", labels{"team": "1"}, true},
		{"team In a b", "team NotIn a", labels{"team": "b"}, true},
		{"team In a b", "team In c", nil, false},
		{"team In a b", "team In a; team In b", nil, false},
		{"team NotIn b", "team In b c", labels{"team": "c"}, true},
		{"tier Gt 2; tier Lt 6", "tier Exists", labels{"tier": "3"}, true},
		{"tier Gt 2; tier Lt 6", "tier Gt 3; tier NotIn 4", labels{"tier": "5"}, true},
		{"tier Gt 2; tier Lt 6", "tier Gt 5", nil, false},
		{"tier Exists", "tier Gt 9223372036854775807", nil, false},
		{"tier Exists; team Exists", "tier Lt 3; team In b", labels{"tier": "0", "team": "b"}, true},
	} {
		changed, ok := For(labels{"team": "a", "arch": "amd64"}, parse(c.choices), parse(c.wanted))
		if ok != c.ok || !maps.Equal(changed, c.changed) {
			t.Errorf("choices %q, wanted %q: got %v, %t; want %v, %t", c.choices, c.wanted, changed, ok, c.changed, c.ok)
		}
	}
}
