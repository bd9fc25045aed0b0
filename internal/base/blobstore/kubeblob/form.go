package kubeblob

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// The content of a key is compressed with gzip, and cut into pieces. The first piece is in the key's head, whose name follows from the key.
// Each further piece is in a part. Parts have names that no other write uses, are written before the head, and never change. So the one
// request that writes the head changes the whole content.

// formVersion is increased with every change of the names, labels or content of the objects. testdata has a fixture of each version.
const formVersion = 1

var resource = schema.GroupVersionResource{Group: "state.drover.sh", Version: "v1alpha1", Resource: "stateobjects"}

const (
	kind = "StateObject"
	// labelHead and labelPart have the name of the bucket. An object has one of them.
	labelHead = "state.drover.sh/head"
	labelPart = "state.drover.sh/part"
	// labelFolder, followed by a depth, has the hash of a head's folder at that depth. It lets the API server filter a list.
	labelFolder = "state.drover.sh/folder-"
	maxDepth    = 3

	annotationKey = "state.drover.sh/key"
	// annotationWrite identifies the write, in its head and its parts. annotationParts is the number of a head's parts.
	annotationWrite = "state.drover.sh/write"
	annotationParts = "state.drover.sh/parts"
)

// pieceSize keeps an object below 1 MiB in base64. etcd accepts 1.5 MiB by default. Only tests change it.
var pieceSize = 720 << 10

func hash(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:16])
}

func headName(bucket, key string) string { return bucket + "." + hash(key) }

func partName(head, write string, index int) string {
	return fmt.Sprintf("%s.%s.%d", head, write, index)
}

// partsOf returns the names of a head's parts, in their order.
func partsOf(head metav1.Object) (names []string) {
	annotations := head.GetAnnotations()
	count, _ := strconv.Atoi(annotations[annotationParts]) // with a wrong number, decode fails
	for i := range count {
		names = append(names, partName(head.GetName(), annotations[annotationWrite], i+1))
	}
	return names
}

// labelsOf returns the labels of all heads whose keys begin with prefix.
func labelsOf(bucket, prefix string) map[string]string {
	labels := map[string]string{labelHead: bucket}
	names := strings.SplitAfter(prefix, "/")
	for depth := 1; depth < len(names) && depth <= maxDepth; depth++ {
		labels[labelFolder+strconv.Itoa(depth)] = hash(strings.Join(names[:depth], ""))
	}
	return labels
}

// encode returns the objects of a write.
func encode(bucket, key, write string, data []byte) (head *unstructured.Unstructured, parts []*unstructured.Unstructured, err error) {
	var compressed bytes.Buffer
	compressor := gzip.NewWriter(&compressed)
	_, err = compressor.Write(data)
	if err = errors.Join(err, compressor.Close()); err != nil {
		return nil, nil, err
	}
	pieces := slices.Collect(slices.Chunk(compressed.Bytes(), pieceSize))
	name := headName(bucket, key)
	for i := 1; i < len(pieces); i++ {
		annotations := map[string]string{annotationKey: key, annotationWrite: write}
		parts = append(parts, newObject(partName(name, write, i), map[string]string{labelPart: bucket}, annotations, pieces[i]))
	}
	annotations := map[string]string{annotationKey: key, annotationWrite: write, annotationParts: strconv.Itoa(len(parts))}
	return newObject(name, labelsOf(bucket, key), annotations, pieces[0]), parts, nil
}

func newObject(name string, labels, annotations map[string]string, piece []byte) *unstructured.Unstructured {
	o := &unstructured.Unstructured{Object: map[string]any{"version": int64(formVersion), "data": base64.StdEncoding.EncodeToString(piece)}}
	o.SetGroupVersionKind(resource.GroupVersion().WithKind(kind))
	o.SetName(name)
	o.SetLabels(labels)
	o.SetAnnotations(annotations)
	return o
}

// decode returns the content of a head and its parts. gzip's checksum reveals a piece that is wrong or missing.
func decode(objects []*unstructured.Unstructured) ([]byte, error) {
	var pieces []io.Reader
	for _, o := range objects {
		version, _, _ := unstructured.NestedInt64(o.Object, "version")
		if version != formVersion {
			return nil, fmt.Errorf("%s %s: version: %d: must be %d", kind, o.GetName(), version, formVersion)
		}
		text, _, _ := unstructured.NestedString(o.Object, "data")
		pieces = append(pieces, base64.NewDecoder(base64.StdEncoding, strings.NewReader(text)))
	}
	data, err := decompress(io.MultiReader(pieces...))
	if err != nil {
		return nil, fmt.Errorf("%s %s: data: %w", kind, objects[0].GetName(), err)
	}
	return data, nil
}

func decompress(compressed io.Reader) ([]byte, error) {
	decompressor, err := gzip.NewReader(compressed)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(decompressor)
}
