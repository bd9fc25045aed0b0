package apiserver

import (
	"fmt"
	"net/http"
	"strconv"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/streaming"
	"k8s.io/apimachinery/pkg/watch"
)

func (s *Server) serveGet(c *call) error {
	object, err := s.get(c.table, c.key())
	if err != nil {
		return err
	}
	c.answer(http.StatusOK, object)
	return nil
}

func (s *Server) listOrWatch(c *call) error {
	if c.URL.Query().Get("watch") == "true" {
		return s.serveWatch(c)
	}
	return s.serveList(c)
}

func (s *Server) serveWatch(c *call) error {
	initial, after, err := s.startOfWatch(c)
	if err != nil {
		return err
	}
	c.response.Header().Set("Content-Type", c.format.MediaType+";stream=watch")
	if c.send(initial) != nil {
		return nil // the client has gone
	}
	for batch := range s.Watch(c.Context(), c.table.kind, after) {
		if c.send(batch) != nil {
			break
		}
	}
	return nil
}

// startOfWatch returns the events that describe the existing objects, if the watch needs them, and the version after which it goes on.
func (s *Server) startOfWatch(c *call) (initial []Change, after Version, err error) {
	query := c.URL.Query()
	from := query.Get("resourceVersion")
	replacesList := query.Get("sendInitialEvents") == "true"
	if !replacesList && from != "" && from != "0" {
		version, err := strconv.Atoi(from)
		if err != nil {
			return nil, 0, fmt.Errorf("resourceVersion: %q: must be a number", from)
		}
		return nil, Version(version), nil
	}
	objects, version := s.List(c.table.kind)
	for _, object := range objects {
		initial = append(initial, Change{Type: watch.Added, Object: object})
	}
	if replacesList {
		bookmark := newObject(c.table.kind).(Object)
		bookmark.SetResourceVersion(version.String())
		bookmark.SetAnnotations(map[string]string{metav1.InitialEventsAnnotationKey: "true"})
		initial = append(initial, Change{Type: watch.Bookmark, Object: bookmark})
	}
	return initial, version, nil
}

// send writes changes to a watch.
func (c *call) send(changes []Change) error {
	stream := c.format.StreamSerializer
	encoder := streaming.NewEncoder(stream.NewFrameWriter(c.response), stream.Serializer)
	for _, change := range changes {
		if change.Type != watch.Bookmark && !c.selects(change.Object) {
			continue
		}
		data, err := runtime.Encode(c.format.Serializer, change.Object)
		if err != nil {
			return err
		}
		if err := encoder.Encode(&metav1.WatchEvent{Type: string(change.Type), Object: runtime.RawExtension{Raw: data}}); err != nil {
			return err
		}
	}
	return http.NewResponseController(c.response).Flush()
}

func (c *call) selects(object Object) bool {
	namespace := c.PathValue("namespace")
	return namespace == "" || namespace == object.GetNamespace()
}
