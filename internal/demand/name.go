package demand

import (
	"crypto/sha256"
	"encoding/base32"
	"strings"

	"k8s.io/apimachinery/pkg/types"
)

const (
	namePrefix = "cr-"
	// maxNameLength is the maximum length of a label value, so that the name of a request is also a valid label value.
	maxNameLength = 63
	// hashLength is the number of base32 characters in the hash, which gives 50 bits. Among 100,000 pods with the same shortened name, the
	// probability of any collision is 1 in 200,000.
	hashLength = 10
)

var hashEncoding = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)

// Name returns the name of the pod's CapacityRequest: cr-<pod name, shortened>-<hash of the UID>. All processes compute the same name, so a pod
// never gets two requests. The name is a valid DNS subdomain of at most 63 characters.
func Name(podName string, uid types.UID) string {
	maxPodNameLength := maxNameLength - len(namePrefix) - len("-") - hashLength
	if len(podName) > maxPodNameLength {
		podName = podName[:maxPodNameLength]
	}
	// Truncation can leave a trailing dot or dash, but each part of a DNS subdomain has to end with a letter or a digit.
	podName = strings.TrimRight(podName, ".-")
	return namePrefix + podName + "-" + shortHash(string(uid))
}

func shortHash(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hashEncoding.EncodeToString(sum[:])[:hashLength]
}
