package kubectl

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"

	jsoniter "github.com/json-iterator/go"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"
)

// listClient is a client with a faster List. client-go reads a list of custom resources four times, with a slow decoder, and allocates
// several times the size of each response. In a large cluster, that would be most of the time of a command.
type listClient struct {
	client.Client
	config *rest.Config
	http   *http.Client
	codecs serializer.CodecFactory
}

func newListClient(config *rest.Config, scheme *runtime.Scheme) (*listClient, error) {
	httpClient, err := rest.HTTPClientFor(config)
	if err != nil {
		return nil, err
	}
	c, err := client.New(config, client.Options{Scheme: scheme, HTTPClient: httpClient})
	return &listClient{Client: c, config: config, http: httpClient, codecs: serializer.NewCodecFactory(scheme)}, err
}

var (
	responses   = sync.Pool{New: func() any { return &bytes.Buffer{} }}
	jsonDecoder = jsoniter.Config{CaseSensitive: true}.Froze()
)

// List implements client.Reader. The list has to be empty.
func (c *listClient) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	if _, untyped := list.(*unstructured.UnstructuredList); untyped {
		return c.Client.List(ctx, list, opts...)
	}
	request, err := c.requestFor(list, (&client.ListOptions{}).ApplyOptions(opts))
	if err != nil {
		return err
	}
	response := responses.Get().(*bytes.Buffer)
	defer responses.Put(response)
	if err := readResponse(ctx, request, response); err != nil {
		return err
	}
	return c.decode(response.Bytes(), list)
}

// readResponse replaces the content of a buffer by the response. It repeats the request if the connection breaks, as Request.Do would.
func readResponse(ctx context.Context, request *rest.Request, response *bytes.Buffer) error {
	return retry.OnError(retry.DefaultBackoff, isBrokenConnection, func() error {
		body, err := request.Stream(ctx)
		if err != nil {
			return err
		}
		defer body.Close()
		response.Reset()
		if _, err := response.ReadFrom(body); err != nil {
			return fmt.Errorf("reading the response: %w", err)
		}
		return nil
	})
}

func isBrokenConnection(err error) bool {
	return utilnet.IsConnectionReset(err) || utilnet.IsHTTP2ConnectionLost(err) || utilnet.IsProbableEOF(err) || errors.Is(err, io.ErrUnexpectedEOF)
}

func (c *listClient) requestFor(list client.ObjectList, options *client.ListOptions) (*rest.Request, error) {
	kind, err := c.GroupVersionKindFor(list)
	if err != nil {
		return nil, err
	}
	kind.Kind = strings.TrimSuffix(kind.Kind, "List")
	mapping, err := c.RESTMapper().RESTMapping(kind.GroupKind(), kind.Version)
	if err != nil {
		return nil, err
	}
	group, err := apiutil.RESTClientForGVK(kind, false, false, c.config, c.codecs, c.http)
	if err != nil {
		return nil, err
	}
	isNamespaced := mapping.Scope.Name() == meta.RESTScopeNameNamespace
	return group.Get().NamespaceIfScoped(options.Namespace, isNamespaced).Resource(mapping.Resource.Resource).
		SpecificallyVersionedParams(options.AsListOptions(), metav1.ParameterCodec, metav1.SchemeGroupVersion), nil
}

// decode keeps no reference to data.
func (c *listClient) decode(data []byte, list client.ObjectList) error {
	binary := protobuf.NewSerializer(c.Scheme(), c.Scheme())
	if isBinary, _, _ := binary.RecognizesData(data); isBinary {
		return runtime.DecodeInto(binary, data, list)
	}
	return jsonDecoder.Unmarshal(data, list)
}
