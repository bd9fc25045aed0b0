package apiserver

import (
	"encoding/json"
	"net/http"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
)

func serveCoreVersions(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, metav1.APIVersions{Versions: []string{"v1"}})
}

func (s *Server) serveGroups(w http.ResponseWriter, _ *http.Request) {
	served := sets.New[schema.GroupVersion]()
	for resource := range s.resources {
		if resource.Group != "" {
			served.Insert(resource.GroupVersion())
		}
	}
	var list metav1.APIGroupList
	for group := range served {
		version := metav1.GroupVersionForDiscovery{GroupVersion: group.String(), Version: group.Version}
		list.Groups = append(list.Groups, metav1.APIGroup{Name: group.Group, Versions: []metav1.GroupVersionForDiscovery{version}})
	}
	writeJSON(w, list)
}

// clusterScoped has the kinds without a namespace that the clients of the benchmarks read.
var clusterScoped = sets.New("Node", "Namespace", "PersistentVolume", "StorageClass", "CSINode", "DeviceClass", "ResourceSlice", "NodePool",
	"EC2NodeClass", "ClusterQueue")

func (s *Server) serveResources(w http.ResponseWriter, r *http.Request) {
	group := groupVersionOf(r)
	list := metav1.APIResourceList{GroupVersion: group.String()}
	for resource, t := range s.resources {
		if resource.GroupVersion() == group {
			list.APIResources = append(list.APIResources, metav1.APIResource{Name: resource.Resource, Kind: t.kind.Kind,
				Namespaced: !clusterScoped.Has(t.kind.Kind)})
		}
	}
	if len(list.APIResources) == 0 {
		http.NotFound(w, r)
		return
	}
	writeJSON(w, list)
}

func writeJSON(w http.ResponseWriter, value any) {
	w.Header().Set("Content-Type", runtime.ContentTypeJSON)
	_ = json.NewEncoder(w).Encode(value) // a client that has gone needs no answer
}
