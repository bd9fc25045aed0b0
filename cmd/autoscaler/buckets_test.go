package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"mime"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// fakeBucket is the bucket "state" on loopback, with the calls of Google Cloud Storage and Azure Blob Storage that the state needs.
type fakeBucket struct {
	// forbidden makes it refuse all requests.
	forbidden atomic.Bool

	mu      sync.Mutex
	objects map[string][]byte
}

const (
	pageSize = 2
	modified = "Mon, 02 Jan 2006 15:04:05 GMT"
)

// startBucket points both SDKs to a new bucket. With these variables they do not look for credentials or a metadata server.
func startBucket(t *testing.T) *fakeBucket {
	b := &fakeBucket{objects: map[string][]byte{}}
	routes := http.NewServeMux()
	routes.HandleFunc("POST /upload/storage/v1/b/state/o", b.writeGCS)
	routes.HandleFunc("GET /storage/v1/b/state/o", b.listGCS)
	routes.HandleFunc("GET /storage/v1/b/state/o/{key...}", b.describeGCS)
	routes.HandleFunc("DELETE /storage/v1/b/state/o/{key...}", b.remove(http.StatusNoContent))
	routes.HandleFunc("GET /state/{key...}", b.read)
	routes.HandleFunc("PUT /drover/state/{key...}", b.writeAzure)
	routes.HandleFunc("GET /drover/state", b.listAzure)
	routes.HandleFunc("GET /drover/state/{key...}", b.read)
	routes.HandleFunc("DELETE /drover/state/{key...}", b.remove(http.StatusAccepted))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if b.forbidden.Load() {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		b.mu.Lock()
		defer b.mu.Unlock()
		routes.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	address := server.Listener.Addr().String()
	for name, value := range map[string]string{
		"STORAGE_EMULATOR_HOST": address, "GCE_METADATA_HOST": address,
		"AZURE_STORAGE_ACCOUNT": "drover", "AZURE_STORAGE_KEY": "bm8ta2V5",
		"AZURE_STORAGE_DOMAIN": address, "AZURE_STORAGE_PROTOCOL": "http", "AZURE_STORAGE_IS_LOCAL_EMULATOR": "true",
	} {
		t.Setenv(name, value)
	}
	return b
}

// find returns the object of a request, or answers that there is none.
func (b *fakeBucket) find(w http.ResponseWriter, r *http.Request) ([]byte, bool) {
	data, exists := b.objects[r.PathValue("key")]
	if !exists {
		w.WriteHeader(http.StatusNotFound)
	}
	return data, exists
}

func (b *fakeBucket) read(w http.ResponseWriter, r *http.Request) {
	if data, exists := b.find(w, r); exists {
		w.Header().Set("Last-Modified", modified)
		w.Header().Set("X-Ms-Creation-Time", modified)
		w.Header().Set("ETag", `"1"`)
		_, _ = w.Write(data)
	}
}

func (b *fakeBucket) remove(status int) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if _, exists := b.find(w, r); exists {
			delete(b.objects, r.PathValue("key"))
			w.WriteHeader(status)
		}
	}
}

// page returns a page of keys, and the first key of the next one.
func (b *fakeBucket) page(r *http.Request) (keys []string, next string) {
	q := r.URL.Query()
	keys = slices.DeleteFunc(slices.Sorted(maps.Keys(b.objects)), func(key string) bool {
		return !strings.HasPrefix(key, q.Get("prefix")) || key < cmp.Or(q.Get("pageToken"), q.Get("marker"))
	})
	if len(keys) > pageSize {
		return keys[:pageSize], keys[pageSize]
	}
	return keys, ""
}

type gcsObject struct {
	Name string `json:"name"`
}

func (b *fakeBucket) describeGCS(w http.ResponseWriter, r *http.Request) {
	if _, exists := b.find(w, r); exists {
		_ = json.NewEncoder(w).Encode(gcsObject{r.PathValue("key")})
	}
}

func (b *fakeBucket) writeGCS(w http.ResponseWriter, r *http.Request) {
	key := r.URL.Query().Get("name")
	if _, exists := b.objects[key]; exists && r.URL.Query().Get("ifGenerationMatch") == "0" {
		w.WriteHeader(http.StatusPreconditionFailed)
		return
	}
	_, parameters, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	parts := multipart.NewReader(r.Body, parameters["boundary"])
	for part, err := parts.NextPart(); err == nil; part, err = parts.NextPart() { // the last part is the content
		b.objects[key], _ = io.ReadAll(part)
	}
	_ = json.NewEncoder(w).Encode(gcsObject{key})
}

func (b *fakeBucket) listGCS(w http.ResponseWriter, r *http.Request) {
	keys, next := b.page(r)
	var items []gcsObject
	for _, key := range keys {
		items = append(items, gcsObject{key})
	}
	_ = json.NewEncoder(w).Encode(map[string]any{"items": items, "nextPageToken": next})
}

func (b *fakeBucket) writeAzure(w http.ResponseWriter, r *http.Request) {
	if _, exists := b.objects[r.PathValue("key")]; exists && r.Header.Get("If-None-Match") == "*" {
		w.Header().Set("X-Ms-Error-Code", "BlobAlreadyExists")
		w.WriteHeader(http.StatusConflict)
		return
	}
	b.objects[r.PathValue("key")], _ = io.ReadAll(r.Body)
	w.WriteHeader(http.StatusCreated)
}

func (b *fakeBucket) listAzure(w http.ResponseWriter, r *http.Request) {
	keys, next := b.page(r)
	w.Header().Set("Content-Type", "application/xml")
	fmt.Fprint(w, "<EnumerationResults><Blobs>")
	for _, key := range keys {
		fmt.Fprintf(w, "<Blob><Name>%s</Name><Properties><Last-Modified>%s</Last-Modified><Content-Length>%d</Content-Length></Properties></Blob>",
			key, modified, len(b.objects[key]))
	}
	fmt.Fprintf(w, "</Blobs><NextMarker>%s</NextMarker></EnumerationResults>", next)
}
