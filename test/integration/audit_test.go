package integration

import (
	"bufio"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"math"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
)

// audited is what has been read of the audit log. testdata/audit-policy.yaml selects the ServiceAccounts.
var audited = struct {
	bytes   int64
	used    map[string]map[right]bool // by the name of the ServiceAccount
	refused map[string]time.Time      // the last time that a request was rejected, by ServiceAccount and permission
	// evicted counts the evictions that were carried out, and delayed the attempts that a PodDisruptionBudget has refused, by namespace.
	evicted, delayed map[string]int
}{used: map[string]map[right]bool{}, refused: map[string]time.Time{}, evicted: map[string]int{}, delayed: map[string]int{}}

// usedRights returns the permissions that each ServiceAccount has used.
func usedRights(t *testing.T) map[string][]right {
	t.Helper()
	readAudit(t)
	used := map[string][]right{}
	for account, rights := range audited.used {
		used[account] = slices.Collect(maps.Keys(rights))
	}
	return used
}

// expectNoRefusals fails the test if the API server has rejected a request for lack of a permission since a time.
func expectNoRefusals(t *testing.T, since time.Time) {
	t.Helper()
	readAudit(t)
	for _, request := range slices.Sorted(maps.Keys(audited.refused)) {
		if !audited.refused[request].Before(since) {
			t.Errorf("the API server rejected a request for lack of a permission: %s", request)
		}
	}
}

// readAudit adds the new lines of the audit log to audited.
func readAudit(t *testing.T) {
	t.Helper()
	if auditLog() == "" {
		t.Fatal("-kubeconfig needs -audit-log")
	}
	file, err := os.Open(auditLog())
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	reader := bufio.NewReader(io.NewSectionReader(file, audited.bytes, math.MaxInt64))
	for {
		line, err := reader.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			return // an incomplete line is read next time
		}
		var event auditv1.Event
		if err == nil {
			err = json.Unmarshal(line, &event)
		}
		if err != nil {
			t.Fatalf("audit log: %v", err)
		}
		audited.bytes += int64(len(line))
		recordRequest(&event)
	}
}

func recordRequest(event *auditv1.Event) {
	ref := event.ObjectRef
	if ref == nil {
		return
	}
	account := event.User.Username[strings.LastIndex(event.User.Username, ":")+1:]
	use := right{verb: event.Verb, group: ref.APIGroup, resource: ref.Resource, namespace: ref.Namespace}
	if ref.Subresource != "" {
		use.resource += "/" + ref.Subresource
	}
	if ref.Subresource == "eviction" && event.ResponseStatus != nil {
		switch code := event.ResponseStatus.Code; {
		case code == http.StatusTooManyRequests:
			audited.delayed[ref.Namespace]++
		case code == http.StatusCreated && !strings.Contains(event.RequestURI, "dryRun="):
			audited.evicted[ref.Namespace]++
		}
	}
	if event.ResponseStatus != nil && event.ResponseStatus.Code == http.StatusForbidden &&
		event.Annotations["authorization.k8s.io/decision"] == "forbid" {
		audited.refused[account+": "+use.String()] = event.RequestReceivedTimestamp.Time
		return
	}
	if strings.HasPrefix(ref.Name, "drover-") { // roles have no other names
		use.name = ref.Name
	}
	if audited.used[account] == nil {
		audited.used[account] = map[right]bool{}
	}
	audited.used[account][use] = true
}
