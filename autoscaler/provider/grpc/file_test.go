package grpc

import (
	"errors"
	"testing"

	"github.com/go-logr/logr"
	"google.golang.org/grpc"
)

// ignoresFile is a provider whose offerings file has become invalid.
type ignoresFile struct{ *said }

func (ignoresFile) OfferingsFileError() error { return errors.New("offerings[0].name: H100") }

func TestTheErrorOfTheOfferingsFileReachesTheAutoscaler(t *testing.T) {
	p := New(serve(t, func(s grpc.ServiceRegistrar) { Register(s, ignoresFile{said: &said{}}) }), logr.Discard())
	if err := p.OfferingsFileError(); err != nil {
		t.Errorf("before the first answer, the error is %v", err)
	}
	p.readOfferings(t.Context())
	wantError(t, p.OfferingsFileError(), "offerings[0].name: H100")
}
