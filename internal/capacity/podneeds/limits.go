package podneeds

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"unicode/utf8"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
)

// Limits of one need. The schema of CapacityRequest has the same limits; a test compares them. Lengths are in bytes.
const (
	maxRequirements        = 64
	maxValues              = 256
	maxAlternatives        = 16
	maxSpread              = 16
	maxTolerations         = 64
	maxAntiAffinity        = 8
	maxTerms               = 16 // of Joins, and of Avoids
	maxExclusions          = 64
	maxRefusedOfferings    = 1024
	maxRefusedRequirements = 16
	maxResources           = 15
	maxName                = 317 // of a label key, a resource or a group: a DNS subdomain, a slash and a name
	maxValue               = 63  // of a label
)

// Limits of a whole roll-up, in units of Profile.Size.
const (
	// minSize is the least size of a row, as every row takes time in every plan.
	minSize = 1 << 10
	// MaxNeedSize bounds one row.
	MaxNeedSize = 64 << 10
	// MaxNeedsSize bounds the rows of a cluster: at most 10,240.
	MaxNeedsSize = 10 << 20
	// MaxDaemonsSize bounds the DaemonSets of a cluster: at most 1,024.
	MaxDaemonsSize = 1 << 20
	// namespaceShare: a namespace may use at most 1/namespaceShare of a cluster's limit.
	namespaceShare = 2
)

// FieldError is an invalid field of a need or DaemonSet. Fields are named as in the spec of a CapacityRequest.
type FieldError struct {
	Field   string
	Problem string // the value, and what is wrong with it
}

// Error implements error.
func (e *FieldError) Error() string { return e.Field + ": " + e.Problem }

func invalid(field, format string, args ...any) error {
	return &FieldError{Field: field, Problem: fmt.Sprintf(format, args...)}
}

// checkEach checks the length of a list and its elements. The error names the element.
func checkEach[T any](list string, limit int, elements []T, check func(*T) error) error {
	if err := checkLength(list, len(elements), limit); err != nil {
		return err
	}
	for i := range elements {
		if err := check(&elements[i]); err != nil {
			if e := (&FieldError{}); errors.As(err, &e) {
				return &FieldError{Field: fmt.Sprintf("%s[%d].%s", list, i, e.Field), Problem: e.Problem}
			}
			return err
		}
	}
	return nil
}

func checkLength(field string, n, limit int) error {
	if n > limit {
		return invalid(field, "%d entries: must be at most %d", n, limit)
	}
	return nil
}

func checkText(field, text string, limit int) error {
	if len(text) > limit {
		return invalid(field, "%.40q: must not be longer than %d bytes", text, limit)
	}
	if !utf8.ValidString(text) { // protobuf cannot encode it
		return invalid(field, "%.40q: must be valid UTF-8", text)
	}
	return nil
}

func checkName(field, name string) error {
	if name == "" {
		return invalid(field, `"": must not be empty`)
	}
	return checkText(field, name, maxName)
}

// Check returns a *FieldError if the profile is invalid or exceeds a limit. It is much cheaper than Canonical.
func (p Profile) Check() error {
	if err := cmp.Or(checkRequirements(p.Requirements, true), checkSets("alternatives", p.Alternatives, maxAlternatives),
		checkSets("orderedTerms", p.OrderedTerms, maxAlternatives), checkSets("preferences", p.Preferences, maxAlternatives),
		checkEach("lighterPreferences", maxAlternatives, p.LighterPreferences, (*Preference).check),
		checkCommon(p.Resources, p.Tolerations, p.AntiAffinity),
		checkEach("topologySpread", maxSpread, p.Spread, (*Spread).check), checkTerms("joins", p.Joins), checkTerms("avoids", p.Avoids),
		checkEach("exclusions", maxExclusions, p.Exclusions, checkExclusion), p.Devices.check(p.Resources)); err != nil {
		return err
	}
	if g := p.Group; g != nil {
		if g.MinCount < 0 {
			return invalid("group.minCount", "%d: must not be negative", g.MinCount)
		}
		if err := cmp.Or(checkName("group.name", g.Name), checkText("group.topologyKey", g.TopologyKey, maxName)); err != nil {
			return err
		}
	}
	if n := p.Size(); n > MaxNeedSize {
		return invalid("requirements", "the pod shape counts as %d bytes: must be at most %d", n, MaxNeedSize)
	}
	return nil
}

// Check is Profile.Check for a DaemonSet.
func (d Daemon) Check() error {
	if n := d.Size(); n > MaxNeedSize {
		return invalid("nodeAffinity", "the DaemonSet counts as %d bytes: must be at most %d", n, MaxNeedSize)
	}
	return cmp.Or(checkSets("nodeAffinity", d.NodeAffinity, 1+maxAlternatives), checkCommon(d.Resources, d.Tolerations, d.AntiAffinity),
		checkTerms("avoids", d.Avoids), checkTexts("sets", d.Sets))
}

func checkTerms(field string, terms []PodTerm) error {
	return checkEach(field, maxTerms, terms, func(t *PodTerm) error {
		return cmp.Or(checkName("topologyKey", t.TopologyKey), checkName("set", t.Set), checkText("set", t.Set, maxValue))
	})
}

func checkExclusion(r *Exclusion) error {
	return cmp.Or(checkLength("offerings", len(r.Offerings), maxRefusedOfferings), checkTexts("offerings", r.Offerings),
		checkLength("requirements", len(r.Requirements), maxRefusedRequirements), checkRequirements(r.Requirements, false))
}

// checkTexts checks texts that may be as long as the value of a label.
func checkTexts(field string, texts []string) error {
	for i, v := range texts {
		if len(v) > maxValue || !utf8.ValidString(v) {
			return checkText(fmt.Sprintf("%s[%d]", field, i), v, maxValue)
		}
	}
	return nil
}

func checkSets(field string, sets [][]capacity.Requirement, limit int) error {
	return checkEach(field, limit, sets, func(set *[]capacity.Requirement) error { return checkRequirements(*set, false) })
}

func checkRequirements(reqs []capacity.Requirement, same bool) error {
	return checkEach("requirements", maxRequirements, reqs, func(r *capacity.Requirement) error { return checkRequirement(r, same) })
}

// checkRequirement accepts the operator Same only if same is set, as it applies to a need as a whole and not to one alternative.
func checkRequirement(r *capacity.Requirement, same bool) error {
	if err := cmp.Or(checkName("key", r.Key), checkLength("values", len(r.Values), maxValues), checkTexts("values", r.Values)); err != nil {
		return err
	}
	switch r.Operator {
	case capacity.OperatorIn, capacity.OperatorNotIn:
		if len(r.Values) == 0 {
			return invalid("values", "%q: operator %s of key %q needs a value", r.Values, r.Operator, r.Key)
		}
	case capacity.OperatorExists, capacity.OperatorDoesNotExist:
		if len(r.Values) > 0 {
			return invalid("values", "%q: operator %s of key %q takes no value", r.Values, r.Operator, r.Key)
		}
	case capacity.OperatorGt, capacity.OperatorLt:
		if len(r.Values) != 1 {
			return invalid("values", "%q: operator %s of key %q needs exactly one integer", r.Values, r.Operator, r.Key)
		}
		if _, err := strconv.ParseInt(r.Values[0], 10, 64); err != nil {
			return invalid("values[0]", "%q: operator %s of key %q needs an integer", r.Values[0], r.Operator, r.Key)
		}
	case capacity.OperatorSame:
		if !same {
			return invalid("operator", "%q: Same is allowed only in the requirements of a pod shape, as it applies to all of its pods together", r.Operator)
		}
	default:
		return invalid("operator", "%.40q: must be In, NotIn, Exists, DoesNotExist, Gt, Lt or Same", r.Operator)
	}
	return nil
}

// checkCommon checks the fields that needs and DaemonSets share.
func checkCommon(r capacity.Resources, tolerations []corev1.Toleration, antiAffinity []AntiAffinity) error {
	if err := checkLength("resources", len(r), maxResources); err != nil {
		return err
	}
	for name := range r {
		if err := checkName("resources", string(name)); err != nil {
			return err
		}
	}
	return cmp.Or(checkEach("tolerations", maxTolerations, tolerations, checkToleration),
		checkEach("antiAffinity", maxAntiAffinity, antiAffinity, func(a *AntiAffinity) error {
			return cmp.Or(checkName("topologyKey", a.TopologyKey), checkText("set", a.Set, maxValue))
		}))
}

func checkToleration(t *corev1.Toleration) error {
	switch t.Operator {
	case "", corev1.TolerationOpEqual, corev1.TolerationOpExists, corev1.TolerationOpLt, corev1.TolerationOpGt:
	default:
		return invalid("operator", "%.40q: must be Exists, Equal, Lt or Gt", t.Operator)
	}
	if t.Key == "" && t.Operator != corev1.TolerationOpExists {
		return invalid("operator", "%q: must be Exists where the key is empty", t.Operator)
	}
	if t.Effect != "" && !KnownEffect(t.Effect) {
		return invalid("effect", "%.40q: must be NoSchedule, PreferNoSchedule, NoExecute or empty", t.Effect)
	}
	return cmp.Or(checkText("key", t.Key, maxName), checkText("value", t.Value, maxValue))
}

// KnownEffect reports whether it is a valid taint effect.
func KnownEffect(e corev1.TaintEffect) bool {
	return e == corev1.TaintEffectNoSchedule || e == corev1.TaintEffectPreferNoSchedule || e == corev1.TaintEffectNoExecute
}

func (s *Spread) check() error {
	switch {
	case s.MaxSkew < 1:
		return invalid("maxSkew", "%d: must be at least 1", s.MaxSkew)
	case s.WhenUnsatisfiable != corev1.DoNotSchedule && s.WhenUnsatisfiable != corev1.ScheduleAnyway:
		return invalid("whenUnsatisfiable", "%.40q: must be DoNotSchedule or ScheduleAnyway", s.WhenUnsatisfiable)
	case s.MinDomains < 0:
		return invalid("minDomains", "%d: must not be negative", s.MinDomains)
	}
	return cmp.Or(checkName("topologyKey", s.TopologyKey), checkText("set", s.Set, maxValue))
}

// perEntry is the size of a list entry besides its text. It is more than the entry's size in a message, because memory and
// time grow with the number of entries: a roll-up has at most 240,000.
const perEntry = 48

// Size is how much of the limits the profile uses: more than its size in a message, and at least minSize.
func (p Profile) Size() int {
	const quantity = 20 // digits and suffix
	n := sizeOfSets(p.Requirements) + sizeOfSets(p.Alternatives...) + sizeOfSets(p.OrderedTerms...) + sizeOfSets(p.Preferences...)
	for _, term := range p.LighterPreferences {
		n += sizeOfSets(term.Requirements)
	}
	for name := range p.Resources {
		n += perEntry + len(name) + quantity
	}
	for i := range p.Tolerations {
		t := &p.Tolerations[i]
		n += perEntry + len(t.Key) + len(t.Operator) + len(t.Value) + len(t.Effect)
	}
	for _, a := range p.AntiAffinity {
		n += perEntry + len(a.TopologyKey) + len(a.Set)
	}
	for _, s := range p.Spread {
		n += perEntry + len(s.TopologyKey) + len(s.WhenUnsatisfiable) + len(s.Set)
	}
	for _, t := range slices.Concat(p.Joins, p.Avoids) {
		n += perEntry + len(t.TopologyKey) + len(t.Set)
	}
	for _, r := range p.Exclusions {
		n += sizeOfSets(r.Requirements) + sizeOfTexts(r.Offerings)
	}
	if p.Group != nil {
		n += perEntry + len(p.Group.Name) + len(p.Group.TopologyKey)
	}
	return max(n+p.Devices.size(), minSize)
}

// Size is Profile.Size for a DaemonSet. Sets are not counted: the rules of other pods must not push a DaemonSet over a limit.
func (d Daemon) Size() int {
	return Profile{Alternatives: d.NodeAffinity, Resources: d.Resources, Tolerations: d.Tolerations, AntiAffinity: d.AntiAffinity,
		Avoids: d.Avoids}.Size()
}

func sizeOfTexts(texts []string) (n int) {
	for _, text := range texts {
		n += perEntry + len(text)
	}
	return n
}

func sizeOfSets(sets ...[]capacity.Requirement) (n int) {
	for _, set := range sets {
		n += perEntry
		for i := range set {
			n += perEntry + len(set[i].Key) + len(set[i].Operator) + sizeOfTexts(set[i].Values)
		}
	}
	return n
}

// entry is the size of a row, and the namespaces with pods in it.
type entry struct {
	size       int
	namespaces []string
}

// withinShares reports which entries to keep, so that their total size is at most total. All namespaces have the same share,
// and what some of them do not use is divided among the others. A namespace uses its share in the order of the entries. An
// entry with several namespaces is kept if it fits into the share of one.
func withinShares(entries []entry, total int) []bool {
	keep := make([]bool, len(entries))
	askedByAll := 0
	for i, e := range entries {
		askedByAll += e.size * len(e.namespaces)
		keep[i] = len(e.namespaces) > 0
	}
	if askedByAll <= total/namespaceShare { // the usual case
		return keep
	}
	clear(keep)
	asked := map[string]int{}
	for _, e := range entries {
		for _, ns := range e.namespaces {
			asked[ns] += e.size
		}
	}
	share := min(equalShare(asked, total), total/namespaceShare)
	used := map[string]int{}
	for i, e := range entries {
		for _, ns := range e.namespaces {
			if used[ns]+e.size <= share {
				used[ns] += e.size
				keep[i] = true
			}
		}
	}
	return keep
}

// equalShare returns the largest share with which the total is not exceeded, if each namespace uses its share or what it
// asked for, whichever is less.
func equalShare(asked map[string]int, total int) int {
	sizes := make([]int, 0, len(asked))
	for _, n := range asked {
		sizes = append(sizes, n)
	}
	slices.Sort(sizes)
	for i, n := range sizes {
		if left := len(sizes) - i; n > total/left {
			return total / left
		}
		total -= n
	}
	return math.MaxInt
}

// exceed records that n things were shortened for a limit, unless n is 0.
func (s *Snapshot) exceed(field string, n int, what string, limit int) {
	if n > 0 {
		problem := fmt.Sprintf("%d %s: must take at most %d bytes together, and half of that in one namespace", n, what, limit)
		s.Exceeded = append(s.Exceeded, &FieldError{Field: field, Problem: problem})
	}
}
