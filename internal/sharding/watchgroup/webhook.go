package watchgroup

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"gomodules.xyz/jsonpatch/v2"
	admissionv1 "k8s.io/api/admission/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/drover-sh/drover/internal/sharding"
)

// WebhookPath is where the mutating webhook is served.
const WebhookPath = "/label"

// Labeler is the mutating webhook. It labels objects when they are created, and never refuses one. The backfill labels the objects
// that it cannot label. Admission policies in manifests/chart/coordinator protect the labels in updates.
type Labeler struct {
	// Groups reads WatchGroups and the Leases of their members from a cache.
	Groups  client.Reader
	Owners  *Owners
	Metrics *Metrics
}

var _ admission.Handler = &Labeler{}

// Handle implements admission.Handler.
func (l *Labeler) Handle(ctx context.Context, req admission.Request) admission.Response {
	if isProbe(req) {
		return answerProbe()
	}
	outcome, patch, err := l.decide(ctx, req)
	l.Metrics.Admissions.WithLabelValues(outcome).Inc()
	if err != nil {
		log.FromContext(ctx).Error(err, "The backfill has to label the object", "resource", req.Resource.Resource,
			"namespace", req.Namespace, "name", req.Name)
		return admission.Allowed("").WithWarnings("loadbalance.k8s.io: the object will be labelled later: " + err.Error())
	}
	return admission.Patched("", patch...)
}

// decide returns the outcome for the metric, and the changes of the object's labels. Labels that the object already has are not its own:
// it may have been copied.
func (l *Labeler) decide(ctx context.Context, req admission.Request) (outcome string, patch []jsonpatch.Operation, err error) {
	all, err := readSchemes(ctx, l.Groups)
	if err != nil {
		return outcomeError, nil, err
	}
	s, ok := all[schema.GroupResource{Group: req.Resource.Group, Resource: req.Resource.Resource}]
	if !ok || req.Operation != admissionv1.Create || req.SubResource != "" {
		return outcomeNone, nil, nil
	}
	object := &metav1.PartialObjectMetadata{}
	if err := json.Unmarshal(req.Object.Raw, object); err != nil {
		return outcomeError, nil, fmt.Errorf("object: %w", err)
	}
	owner, err := l.Owners.lineage(ctx, all, s, req.Namespace, object)
	if err != nil {
		return outcomeError, nil, err
	}
	if !takesPart(s, object, owner) {
		patch = removeLabels(object)
		if len(patch) > 0 {
			return outcomeStripped, patch, nil
		}
		return outcomeNone, nil, nil
	}
	self := sharding.ObjectRef{Group: req.Kind.Group, Kind: req.Kind.Kind, Namespace: req.Namespace, Name: object.Name}
	want, ok := labelled(s, object, self, owner)
	if !ok {
		return outcomeLate, removeLabels(object), nil
	}
	if object.Labels == nil {
		patch = append(patch, jsonpatch.NewOperation("add", "/metadata/labels", map[string]string{}))
	}
	return outcomeLabelled, append(patch,
		jsonpatch.NewOperation("add", labelPath(sharding.LabelVirtualNode), want.virtualNode),
		jsonpatch.NewOperation("add", labelPath(sharding.LabelBucket), want.bucket)), nil
}

func removeLabels(object metav1.Object) (patch []jsonpatch.Operation) {
	for _, label := range []string{sharding.LabelVirtualNode, sharding.LabelBucket} {
		if _, ok := object.GetLabels()[label]; ok {
			patch = append(patch, jsonpatch.NewOperation("remove", labelPath(label), nil))
		}
	}
	return patch
}

// labelPath returns the JSON pointer of a label.
func labelPath(label string) string {
	return "/metadata/labels/" + strings.ReplaceAll(label, "/", "~1")
}

// NewWebhook returns the handler that serves l.
func NewWebhook(l *Labeler) http.Handler { return &admission.Webhook{Handler: l} }
