package apiserver

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"k8s.io/client-go/kubernetes/scheme"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"
	"k8s.io/utils/ptr"
)

func (s *Server) serveCreate(c *call) error {
	object := newObject(c.table.kind).(Object)
	if err := c.decode(object); err != nil {
		return err
	}
	created, err := s.create(c.table, object)
	if err != nil {
		return err
	}
	c.answer(http.StatusCreated, created)
	return nil
}

func (s *Server) serveReplace(c *call) error {
	object := newObject(c.table.kind).(Object)
	if err := c.decode(object); err != nil {
		return err
	}
	return s.serveUpdate(c, func(Object) (Object, error) { return object, nil })
}

func (s *Server) servePatch(c *call) error {
	patch, err := c.readPatch()
	if err != nil {
		return err
	}
	return s.serveUpdate(c, func(object Object) (Object, error) {
		patched := newObject(c.table.kind).(Object)
		return patched, applyPatch(object, patch, patched)
	})
}

func (s *Server) serveUpdate(c *call, change func(Object) (Object, error)) error {
	updated, err := s.update(c.table, c.key(), change)
	if err != nil {
		return err
	}
	c.answer(http.StatusOK, updated)
	return nil
}

func forPods(serve func(*call) error) func(*call) error {
	return func(c *call) error {
		if resource := c.table.resource.GroupResource(); resource != corev1.Resource("pods") {
			return apierrors.NewMethodNotSupported(resource, c.Method)
		}
		return serve(c)
	}
}

func (s *Server) bindPod(c *call) error {
	var binding corev1.Binding
	if err := c.decode(&binding); err != nil {
		return err
	}
	_, err := s.update(c.table, c.key(), func(object Object) (Object, error) {
		pod := object.(*corev1.Pod)
		if pod.Spec.NodeName != "" {
			return nil, apierrors.NewConflict(corev1.Resource("pods/binding"), pod.Name, fmt.Errorf("it is bound to %s", pod.Spec.NodeName))
		}
		pod.Spec.NodeName = binding.Target.Name
		pod.Status.NominatedNodeName = ""
		podutil.UpdatePodCondition(&pod.Status, &corev1.PodCondition{Type: corev1.PodScheduled, Status: corev1.ConditionTrue})
		return pod, nil
	})
	if err != nil {
		return err
	}
	c.answerStatus(metav1.Status{Status: metav1.StatusSuccess, Code: http.StatusCreated})
	return nil
}

func (s *Server) patchPodStatus(c *call) error {
	patch, err := c.readPatch()
	if err != nil {
		return err
	}
	return s.serveUpdate(c, func(object Object) (Object, error) {
		pod := object.(*corev1.Pod)
		var patched corev1.Pod
		err := applyPatch(&corev1.Pod{Status: pod.Status}, patch, &patched)
		pod.Status = patched.Status
		return pod, err
	})
}

// terminatePod starts the pod's grace period. There is no kubelet, so the pod stays until Store.Delete removes it.
func (s *Server) terminatePod(c *call) error {
	return s.serveUpdate(c, func(object Object) (Object, error) {
		pod := object.(*corev1.Pod)
		seconds := ptr.Deref(pod.Spec.TerminationGracePeriodSeconds, corev1.DefaultTerminationGracePeriodSeconds)
		pod.DeletionGracePeriodSeconds = &seconds
		pod.DeletionTimestamp = &metav1.Time{Time: time.Now().Add(time.Duration(seconds) * time.Second)}
		return pod, nil
	})
}

func (c *call) decode(into runtime.Object) error {
	body, err := io.ReadAll(c.Body)
	if err != nil {
		return err
	}
	return runtime.DecodeInto(scheme.Codecs.UniversalDeserializer(), body, into)
}

func (c *call) readPatch() ([]byte, error) {
	if given := c.Header.Get("Content-Type"); given != string(types.StrategicMergePatchType) {
		return nil, fmt.Errorf("header Content-Type: %q: must be %s", given, types.StrategicMergePatchType)
	}
	return io.ReadAll(c.Body)
}

func applyPatch(original Object, patch []byte, into Object) error {
	data, err := json.Marshal(original)
	if err != nil {
		return err
	}
	data, err = strategicpatch.StrategicMergePatch(data, patch, original)
	if err != nil {
		return err
	}
	return json.Unmarshal(data, into)
}
