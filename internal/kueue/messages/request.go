package messages

import (
	"fmt"
	"strings"
	"time"
)

// This file has the messages of a ProvisioningRequest that has run out of time. Kueue copies them to the workload.

const (
	withdrawnText = "the demand is withdrawn"
	releasedText  = "their room is released"
	limitField    = "backoffLimitCount"
)

// RequestTimedOut returns the message of a request that has not got its nodes in time. progress says how many it has.
func RequestTimedOut(timeout time.Duration, progress string) string {
	return fmt.Sprintf("after %s %s; %s", timeout, progress, withdrawnText)
}

// RequestPaused returns the message of a request that has timed out but cannot fail, and asks for no nodes for a period.
func RequestPaused(progress string, period time.Duration) string {
	return fmt.Sprintf("%s; %s for %s", progress, withdrawnText, period)
}

// BookingExpired returns the message of a request whose pods were not all created in time.
func BookingExpired(missing, total int32, ttl time.Duration) string {
	return fmt.Sprintf("%d of %d pods were not created within %s; %s", missing, total, ttl, releasedText)
}

// RetriesNote returns the note about how many of its retries Kueue has made.
func RetriesNote(made, limit int32) string {
	return fmt.Sprintf("; Kueue has made %d of %d retries (retryStrategy.%s)", made, limit, limitField)
}

// LastBookingExpired returns the message of a workload that backs off, because Kueue has no retry left for its expired booking.
func LastBookingExpired(limit int32) string {
	return fmt.Sprintf("Kueue has not admitted it while its nodes were reserved, and has made all %d retries (retryStrategy.%s)", limit, limitField)
}

// RanOutOfTime reports whether a message has one of the texts of this file.
func RanOutOfTime(message string) bool {
	return strings.Contains(message, withdrawnText) || strings.Contains(message, releasedText) || strings.Contains(message, limitField)
}
