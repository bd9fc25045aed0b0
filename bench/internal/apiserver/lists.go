package apiserver

import (
	"cmp"
	"fmt"
	"net/http"
	"sort"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"
)

func (s *Server) serveList(c *call) error {
	matches, err := c.selector()
	if err != nil {
		return err
	}
	limit, err := c.limit()
	if err != nil {
		return err
	}
	objects, version := s.sortedObjects(c.table)
	after := c.URL.Query().Get("continue")
	first := sort.Search(len(objects), func(i int) bool { return keyOf(objects[i]) > after })
	var items []runtime.Object
	next := ""
	for _, object := range objects[first:] {
		if !matches(object) {
			continue
		}
		if limit > 0 && len(items) == limit {
			next = keyOf(items[limit-1].(Object))
			break
		}
		items = append(items, object)
	}
	list, err := c.listOf(items)
	if err != nil {
		return err
	}
	list.(metav1.ListInterface).SetResourceVersion(version.String())
	list.(metav1.ListInterface).SetContinue(next)
	c.answer(http.StatusOK, list)
	return nil
}

// limit returns 0 for a list without pages. The real server ignores the limit if any version will do.
func (c *call) limit() (int, error) {
	query := c.URL.Query()
	if query.Get("resourceVersion") == "0" {
		return 0, nil
	}
	limit, err := strconv.Atoi(cmp.Or(query.Get("limit"), "0"))
	if err != nil {
		return 0, fmt.Errorf("limit: %q: must be a number", query.Get("limit"))
	}
	return limit, nil
}

// selector returns whether a list has an object.
func (c *call) selector() (func(Object) bool, error) {
	byLabels, err := labels.Parse(c.URL.Query().Get("labelSelector"))
	if err != nil {
		return nil, fmt.Errorf("labelSelector: %w", err)
	}
	byFields, err := fields.ParseSelector(c.URL.Query().Get("fieldSelector"))
	if err != nil {
		return nil, fmt.Errorf("fieldSelector: %w", err)
	}
	known := fieldsOf(newObject(c.table.kind).(Object))
	for _, requirement := range byFields.Requirements() {
		if !known.Has(requirement.Field) {
			return nil, fmt.Errorf("fieldSelector: %q: is not supported for %s", requirement.Field, c.table.kind.Kind)
		}
	}
	return func(object Object) bool {
		if !c.selects(object) {
			return false
		}
		if !byLabels.Empty() && !byLabels.Matches(labels.Set(object.GetLabels())) {
			return false
		}
		return byFields.Empty() || byFields.Matches(fieldsOf(object))
	}, nil
}

// fieldsOf returns those selectable fields that the clients of the benchmarks use.
func fieldsOf(object Object) fields.Set {
	set := fields.Set{"metadata.name": object.GetName(), "metadata.namespace": object.GetNamespace()}
	switch object := object.(type) {
	case *corev1.Pod:
		set["spec.nodeName"] = object.Spec.NodeName
		set["spec.schedulerName"] = object.Spec.SchedulerName
		set["status.phase"] = string(object.Status.Phase)
	case *corev1.Event:
		set["involvedObject.uid"] = string(object.InvolvedObject.UID)
		set["source"] = cmp.Or(object.Source.Component, object.ReportingController)
		set["type"] = object.Type
	}
	return set
}

// listOf returns a list in the form that the client asks for. The real server sends the metadata of custom kinds as protobuf, too.
func (c *call) listOf(items []runtime.Object) (runtime.Object, error) {
	const metadataKind = "PartialObjectMetadataList"
	accept := c.Header.Get("Accept")
	if !strings.Contains(accept, "as="+metadataKind) {
		list := newObject(listKind(c.table.kind))
		return list, meta.SetList(list, items)
	}
	if strings.HasPrefix(accept, runtime.ContentTypeProtobuf) {
		c.format, _ = runtime.SerializerInfoForMediaType(scheme.Codecs.SupportedMediaTypes(), runtime.ContentTypeProtobuf)
	}
	list := &metav1.PartialObjectMetadataList{}
	list.SetGroupVersionKind(metav1.SchemeGroupVersion.WithKind(metadataKind))
	for _, item := range items {
		list.Items = append(list.Items, *meta.AsPartialObjectMetadata(item.(Object)))
	}
	return list, nil
}
