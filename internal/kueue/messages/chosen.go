package messages

import (
	"regexp"
	"strings"
)

// This file has the lines of the condition CapacityChosen: one for each flavor or cluster that was considered, and a last one with the start.

// ReasonPodTooLarge is the reason of the condition if no node and no offering is large enough for a pod.
const ReasonPodTooLarge = "PodTooLarge"

// FlavorLine returns the line about a flavor.
func FlavorLine(flavor, text string) string { return string(AppendFlavorLine(nil, flavor, text)) }

// AppendFlavorLine adds a FlavorLine below some lines.
func AppendFlavorLine(lines []byte, flavor, text string) []byte {
	if len(lines) > 0 {
		lines = append(lines, '\n')
	}
	for _, part := range []string{"flavor ", flavor, ": ", text} {
		lines = append(lines, part...)
	}
	return lines
}

// ClusterLine returns the line about a worker cluster, or about a flavor in it. flavor may be empty.
func ClusterLine(cluster, flavor, text string) string {
	if flavor == "" {
		return "cluster " + cluster + ": " + text
	}
	return "cluster " + cluster + ", " + FlavorLine(flavor, text)
}

var linePattern = regexp.MustCompile(`^(?:cluster ([^\s,:]+)(?:, )?)?(?:flavor ([^\s:]+))?:`)

// SubjectOf returns the cluster and the flavor that a line is about. Each is empty if the line does not name it.
func SubjectOf(line string) (cluster, flavor string) {
	match := linePattern.FindStringSubmatch(line)
	if match == nil {
		return "", ""
	}
	return match[1], match[2]
}

// TrimFlavor returns the text of a FlavorLine about the given flavor. It returns any other line as it is.
func TrimFlavor(line, flavor string) string { return strings.TrimPrefix(line, FlavorLine(flavor, "")) }

const startText = "\nstart: "

// WithStart adds the last line, which says when the workload starts or why that is unknown.
func WithStart(lines, start string) string { return lines + startText + start }

// CutStart is the inverse of WithStart. If the message has no such line, found is false, and lines is the whole message.
func CutStart(message string) (lines, start string, found bool) {
	return strings.Cut(message, startText)
}

// Lines about an inadmissible workload.
const (
	InadmissibleUntilStock      = "it stays out of its queue until the known stock can carry it, as Kueue would preempt other workloads for it in vain"
	InadmissibleUntilLargerNode = "it stays out of its queue until a node or offering is large enough"
)
