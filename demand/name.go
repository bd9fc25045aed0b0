package demand

import (
	"crypto/sha256"
	"encoding/base32"
	"strings"

	"k8s.io/apimachinery/pkg/types"
)

const (
	namePrefix = "cr-"
	// maxNameLength keeps names valid as label values.
	maxNameLength = 63
	// hashLength is 50 bits. The probability that two of 100,000 pods with the same shortened name have the same hash is 1 in 200,000.
	hashLength = 10
)

var hashEncoding = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)

// Name returns the name of the pod's CapacityRequest: cr-<pod name, shortened>-<hash of the UID>. All processes use the same name, so a pod
// never gets two requests. It is a valid DNS subdomain of at most 63 characters.
func Name(podName string, uid types.UID) string {
	room := maxNameLength - len(namePrefix) - 1 - hashLength
	if len(podName) > room {
		podName = podName[:room]
	}
	// The labels of a subdomain end with a letter or a digit.
	podName = strings.TrimRight(podName, ".-")
	return namePrefix + podName + "-" + shortHash(string(uid))
}

func shortHash(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hashEncoding.EncodeToString(sum[:])[:hashLength]
}
