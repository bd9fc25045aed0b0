package bindings

import (
	"context"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/klog/v2"
	"k8s.io/utils/ptr"
)

const (
	// timeoutSeconds is how long the API server waits for the webhook, and answerTime how much of that the webhook may use.
	timeoutSeconds = 1
	answerTime     = 900 * time.Millisecond
	// maxReviewSize is more than the API server accepts in a request.
	maxReviewSize = 4 << 20
	// probePod begins the names in the leader's probes. No pod has such a name.
	probePod = "drover-binding-webhook-probe"
)

// A webhook answers the API server's reviews of bindings.
type webhook struct {
	arbiter *arbiter
	// path is random, and only the webhook's configuration has it. API servers send no credentials to webhooks by default, and any
	// other caller could fill the ledger with claims.
	path string
	// probes counts the probes that have arrived.
	probes atomic.Int64
}

// ServeHTTP implements http.Handler.
func (h *webhook) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	if subtle.ConstantTimeCompare([]byte(req.URL.Path), []byte(h.path)) != 1 {
		http.NotFound(w, req)
		return
	}
	review, binding, err := readReview(w, req)
	if err != nil {
		http.Error(w, "reading the AdmissionReview: "+err.Error(), http.StatusBadRequest)
		return
	}
	response := h.review(req.Context(), request{Binding: binding, dryRun: ptr.Deref(review.Request.DryRun, false)})
	response.UID = review.Request.UID
	w.Header().Set("Content-Type", runtime.ContentTypeJSON)
	// If this fails, the API server has stopped waiting.
	_ = json.NewEncoder(w).Encode(admissionv1.AdmissionReview{TypeMeta: review.TypeMeta, Response: response})
}

func readReview(w http.ResponseWriter, req *http.Request) (*admissionv1.AdmissionReview, *corev1.Binding, error) {
	review := &admissionv1.AdmissionReview{}
	if err := json.NewDecoder(http.MaxBytesReader(w, req.Body, maxReviewSize)).Decode(review); err != nil {
		return nil, nil, err
	}
	if review.Request == nil {
		return nil, nil, errors.New("request: required")
	}
	binding := &corev1.Binding{}
	if err := json.Unmarshal(review.Request.Object.Raw, binding); err != nil {
		return nil, nil, err
	}
	binding.Namespace = review.Request.Namespace
	return review, binding, nil
}

func (h *webhook) review(ctx context.Context, r request) *admissionv1.AdmissionResponse {
	if r.dryRun && strings.HasPrefix(r.Name, probePod) {
		h.probes.Add(1)
		return &admissionv1.AdmissionResponse{Allowed: true}
	}
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	refusal, err := h.arbiter.admit(ctx, r)
	count(sourceWebhook, refusal, err)
	if err != nil {
		klog.FromContext(ctx).Error(err, "Admitted a binding that could not be checked", "pod", klog.KObj(r), "node", r.Target.Name)
	}
	if refusal != nil {
		return &admissionv1.AdmissionResponse{Result: forbidden(refusal.String())}
	}
	return &admissionv1.AdmissionResponse{Allowed: true}
}
