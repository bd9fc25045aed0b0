package checkpoint

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// A large record is stored with a line for each machine, and most of its text is planned pods. The JSON packages take several times as
// long for these maps as this file does. It handles only the usual form, and leaves all others to them.

// The texts around the lines of the machines, and before the planned pods of one.
const (
	machinesStart = "\n,\"machines\":[\n"
	machinesEnd   = "\n]\n}\n"
	podsStart     = `"allotment":{"pods":{`
)

// splitLines returns a large record without its machines, and the text of each machine.
func splitLines(data []byte) (r *Record, machines [][]byte, ok bool) {
	head, list, _ := bytes.Cut(data, []byte(machinesStart))
	list, ok = bytes.CutSuffix(list, []byte(machinesEnd))
	r = &Record{}
	if !ok || r.UnmarshalJSON(slices.Concat(head, []byte(`,"machines":null}`))) != nil {
		return nil, nil, false
	}
	for line := range bytes.Lines(list) {
		text, hasComma := bytes.CutSuffix(line, []byte(",\n"))
		list = list[len(line):]
		if isLast := len(list) == 0; hasComma == isLast {
			return nil, nil, false
		}
		machines = append(machines, text)
	}
	return r, machines, len(machines) > 0
}

// decodeLines has the result of UnmarshalJSON and shareNeedIDs, if it has one.
func decodeLines(data []byte) (r *Record, ok bool) {
	r, lines, ok := splitLines(data)
	if !ok {
		return nil, false
	}
	r.Machines = make([]Machine, len(lines))
	ids := map[string]string{}
	for i, line := range lines {
		pods, rest := cutPods(line, ids)
		if unmarshalStrict(rest, &r.Machines[i]) != nil {
			return nil, false
		}
		if pods != nil {
			r.Machines[i].Assignment.Pods = pods
		}
	}
	return r, true
}

// cutPods returns the planned pods of a machine, and its text without them; or else nil and the whole text. ids has one string for each need.
func cutPods(line []byte, ids map[string]string) (pods map[string]int32, rest []byte) {
	before, list, _ := bytes.Cut(line, []byte(podsStart))
	list, _, _ = bytes.Cut(list, []byte("}"))
	count := bytes.Count(list, []byte(",")) + 1
	pods = make(map[string]int32, count)
	for entry := range bytes.SplitSeq(list, []byte(",")) {
		key, digits, _ := bytes.Cut(entry, []byte(`":`))
		key, quoted := bytes.CutPrefix(key, []byte(`"`))
		id, known := ids[string(key)]
		n, err := strconv.ParseUint(string(digits), 10, 31)
		if !quoted || err != nil || digits[0] == '0' || (!known && !isPlain(string(key))) {
			return nil, line
		}
		if !known {
			id = string(key)
			ids[id] = id
		}
		pods[id] = int32(n)
	}
	if len(pods) < count { // a key is repeated
		return nil, line
	}
	start := len(before) + len(podsStart)
	return pods, slices.Concat(line[:start], line[start+len(list):])
}

// EncodeMachine has the result of json.Marshal.
func EncodeMachine(m *Machine) ([]byte, error) {
	pods := m.Assignment.Pods
	ids := slices.AppendSeq(make([]string, 0, len(pods)), maps.Keys(pods))
	if len(ids) == 0 || slices.ContainsFunc(ids, func(id string) bool { return !isPlain(id) }) {
		return json.Marshal(m)
	}
	slices.Sort(ids)
	others := ids[:len(ids)-1]
	last := ids[len(ids)-1]
	withLast := *m
	withLast.Assignment.Pods = map[string]int32{last: pods[last]}
	text, err := json.Marshal(&withLast)
	if err != nil {
		return nil, err
	}
	start := bytes.Index(text, []byte(podsStart)) + len(podsStart)
	out := make([]byte, 0, len(text)+len(ids)*(len(last)+len(`"":1,`)))
	out = append(out, text[:start]...)
	for _, id := range others {
		out = append(out, `"`+id+`":`...)
		out = append(strconv.AppendInt(out, int64(pods[id]), 10), ',')
	}
	return append(out, text[start:]...), nil
}

// isPlain reports whether JSON has a string without escapes.
func isPlain(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool {
		return r < ' ' || r > '~' || r == '"' || r == '\\' || r == '<' || r == '>' || r == '&'
	})
}
