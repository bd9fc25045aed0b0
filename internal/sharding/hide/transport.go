package hide

import (
	"bufio"
	"bytes"
	"cmp"
	"io"
	"mime"
	"net/http"
	"strconv"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"

	"github.com/drover-sh/drover/internal/sharding"
)

// Config returns a copy of config whose clients do not see the labels.
func Config(config *rest.Config) *rest.Config {
	hiding := rest.CopyConfig(config)
	hiding.Wrap(func(inner http.RoundTripper) http.RoundTripper { return transport{inner: inner} })
	return hiding
}

// HTTPClient returns a copy of c that does not see the labels.
func HTTPClient(c *http.Client) *http.Client {
	hiding := *c
	hiding.Transport = transport{inner: cmp.Or(c.Transport, http.DefaultTransport)}
	return &hiding
}

// A transport removes the labels from objects, lists and watch events, in JSON and in protobuf. It passes on everything else unchanged.
type transport struct {
	inner http.RoundTripper
}

// WrappedRoundTripper lets client-go find the connections of the transport.
func (t transport) WrappedRoundTripper() http.RoundTripper { return t.inner }

// RoundTrip implements http.RoundTripper.
func (t transport) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := t.inner.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	mediaType, _, _ := mime.ParseMediaType(response.Header.Get("Content-Type"))
	isWatch, _ := strconv.ParseBool(request.URL.Query().Get("watch"))
	body := &filteredBody{Closer: response.Body}
	switch {
	case mediaType == runtime.ContentTypeJSON && isWatch:
		body.next = linesOf(response.Body)
		body.filter = fromJSONEvent
	case mediaType == runtime.ContentTypeJSON:
		body.next = linesOf(response.Body)
		body.filter = fromJSON
	case mediaType == runtime.ContentTypeProtobuf && isWatch:
		body.next = framesOf(response.Body)
		body.filter = fromProtobufFrame
	case mediaType == runtime.ContentTypeProtobuf:
		body.next = allOf(response.Body)
		body.filter = fromProtobuf
	default:
		return response, nil
	}
	response.Body = body
	response.ContentLength = -1
	response.Header.Del("Content-Length")
	return response, nil
}

// A filteredBody reads a response message by message, so that it does not delay the events of a watch.
type filteredBody struct {
	io.Closer
	// next returns the next message. With the last one, it may also return an error.
	next func() ([]byte, error)
	// filter removes the labels from a message. It returns a message that it cannot parse unchanged.
	filter func([]byte) []byte

	unread []byte
	err    error
}

// Read implements io.Reader.
func (b *filteredBody) Read(p []byte) (int, error) {
	for len(b.unread) == 0 {
		if b.err != nil {
			return 0, b.err
		}
		b.unread, b.err = b.next()
		if mayHaveLabels(b.unread) {
			b.unread = b.filter(b.unread)
		}
	}
	n := copy(p, b.unread)
	b.unread = b.unread[n:]
	return n, nil
}

// mayHaveLabels saves the parsing of most messages. The key of the second label starts with the key of the first.
func mayHaveLabels(message []byte) bool {
	return bytes.Contains(message, []byte(sharding.LabelVirtualNode))
}

// linesOf splits JSON. The API server writes each object, list or event in one line.
func linesOf(body io.Reader) func() ([]byte, error) {
	buffered := bufio.NewReader(body)
	return func() ([]byte, error) { return buffered.ReadBytes('\n') }
}

func allOf(body io.Reader) func() ([]byte, error) {
	return func() ([]byte, error) {
		all, err := io.ReadAll(body)
		return all, cmp.Or(err, io.EOF)
	}
}
