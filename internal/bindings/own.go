package bindings

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"
)

// checkedBy is the field manager of a binding that has passed the ledger, and for which the API server does not call the webhook. A user
// name would not do: schedulers may share one. The API server would copy a label or an annotation to the pod.
const checkedBy = "drover-binding-ledger"

// ownBindings is the transport of the scheduler's client. There it sees the bindings of all profiles and Bind plugins, and only those
// that are really sent: a pod claims no room while it waits for its gang, or for the client's rate limit.
type ownBindings struct {
	arbiter *arbiter
	next    http.RoundTripper
}

// RoundTrip implements http.RoundTripper.
func (t *ownBindings) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.Method != http.MethodPost || !strings.HasSuffix(req.URL.Path, "/binding") || req.GetBody == nil {
		return t.next.RoundTrip(req)
	}
	binding, err := bindingOf(req)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("decoding the binding: %w", err), req.Body.Close())
	}
	if refused, err := t.check(req, binding); refused != nil || err != nil {
		return refused, errors.Join(err, req.Body.Close())
	}
	answered := t.arbiter.sending(binding.UID)
	defer answered()
	query := req.URL.Query()
	query.Set("fieldManager", checkedBy)
	req = req.Clone(req.Context())
	req.URL.RawQuery = query.Encode()
	return t.next.RoundTrip(req)
}

// check returns the response for a refused binding, and otherwise nil.
func (t *ownBindings) check(req *http.Request, binding *corev1.Binding) (*http.Response, error) {
	refusal, err := t.arbiter.admit(req.Context(), request{Binding: binding, own: true, dryRun: req.URL.Query().Has("dryRun")})
	count(sourceOwn, refusal, err)
	if refusal == nil {
		return nil, err
	}
	body, err := json.Marshal(forbidden(refusal.String()))
	if err != nil {
		return nil, err
	}
	return &http.Response{
		StatusCode: http.StatusForbidden, Request: req,
		Header: http.Header{"Content-Type": {runtime.ContentTypeJSON}}, Body: io.NopCloser(bytes.NewReader(body)),
	}, nil
}

func bindingOf(req *http.Request) (*corev1.Binding, error) {
	body, err := req.GetBody()
	if err != nil {
		return nil, err
	}
	defer body.Close()
	data, err := io.ReadAll(body)
	if err != nil {
		return nil, err
	}
	binding := &corev1.Binding{}
	return binding, runtime.DecodeInto(scheme.Codecs.UniversalDeserializer(), data, binding)
}

func forbidden(message string) *metav1.Status {
	return &metav1.Status{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Status"},
		Status:   metav1.StatusFailure, Code: http.StatusForbidden, Reason: metav1.StatusReasonForbidden, Message: message,
	}
}
