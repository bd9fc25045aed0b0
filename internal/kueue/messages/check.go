package messages

import (
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// This file has the parts of the message of an admission check.

const (
	nextCheckText = "; next check in "
	pauseText     = "; queued again in "
)

// WithNextCheck returns the message of a Pending check, which ends with the check period.
func WithNextCheck(why string, period time.Duration) string {
	return why + nextCheckText + seconds(period)
}

// CutNextCheck returns the text before the check period, and whether the message has a period.
func CutNextCheck(message string) (why string, found bool) {
	why, _, found = strings.Cut(message, nextCheckText)
	return why, found
}

// WithPause returns the message of a Retry, which ends with the length of the back-off.
func WithPause(why string, pause time.Duration) string { return why + pauseText + seconds(pause) }

// CutPause returns the text before the length of the back-off, and the rest from that length on. rest is empty if the message has no back-off.
func CutPause(message string) (why, rest string) {
	why, rest, _ = strings.Cut(message, pauseText)
	return why, rest
}

var pausePattern = regexp.MustCompile(regexp.QuoteMeta(pauseText) + `\d+ s`)

// WithoutPause removes the length of the back-off from a message. It keeps any text that Kueue has added after it.
func WithoutPause(message string) string { return pausePattern.ReplaceAllString(message, "") }

// WithNote adds a note to a message, before the check period or the length of the back-off.
func WithNote(message, note string) string {
	if note == "" {
		return message
	}
	if i := max(strings.LastIndex(message, pauseText), strings.LastIndex(message, nextCheckText)); i >= 0 {
		return message[:i] + note + message[i:]
	}
	return message + note
}

// seconds returns a duration as text, for example "40 s".
func seconds(d time.Duration) string {
	return strconv.FormatInt(int64(math.Ceil(d.Seconds())), 10) + " s"
}

const karpenterText = "leaves them to Karpenter"

// LeftToKarpenter returns the message for pods that the fence keeps off Drover's nodes. The pods of the given scheduler are not fenced.
func LeftToKarpenter(scheduler string) string {
	return "Drover has not checked or reserved capacity: an admission policy keeps these pods off its nodes, and " + karpenterText +
		". For Drover's nodes, set schedulerName: " + scheduler
}

// IsLeftToKarpenter reports whether a message has a result of LeftToKarpenter.
func IsLeftToKarpenter(message string) bool { return strings.Contains(message, karpenterText) }

const holderText = "an admitted job (Workload UID "

// HolderNote returns the note about an admitted workload that has reserved room without using it.
func HolderNote(uid string) string {
	return "; " + holderText + uid + ") holds capacity for pods that have not started"
}

var holderPattern = regexp.MustCompile(regexp.QuoteMeta(holderText) + `([^)]+)\)`)

// HolderOf returns the UID in the first HolderNote of a message, and whether there is such a note.
func HolderOf(message string) (uid string, found bool) {
	match := holderPattern.FindStringSubmatch(message)
	if match == nil {
		return "", false
	}
	return match[1], true
}
