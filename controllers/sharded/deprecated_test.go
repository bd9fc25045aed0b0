package sharded_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/drover-sh/drover/controllers/sharded"
)

// Functions with a Turn are still those of Keys.
var _ = sharded.Keys{
	Takeover: func(context.Context, sharded.Turn) (bool, error) { return true, nil },
	Lost:     func(context.Context, sharded.Turn, func(reconcile.Request) bool) {},
}

func TestDeprecatedRefusedIsFalseIfTheWriteMayHaveSucceeded(t *testing.T) {
	status := func(code int32) error { return &apierrors.StatusError{ErrStatus: metav1.Status{Code: code}} }
	for _, c := range []struct {
		err  error
		want bool
	}{
		{status(http.StatusBadRequest), true},
		{fmt.Errorf("updating: %w", status(http.StatusConflict)), true},
		{fmt.Errorf("updating: %w", sharded.ErrFenced), true},
		{sharded.ErrNotOwned, true},
		{status(http.StatusRequestTimeout), false},
		{status(http.StatusInternalServerError), false},
		{errors.New("connection reset"), false},
		{nil, false},
	} {
		if got := sharded.Refused(c.err); got != c.want {
			t.Errorf("%#v: %t, want %t", c.err, got, c.want)
		}
	}
}

func TestDeprecatedRegisterMetricsRegistersAllOfThem(t *testing.T) {
	count := func(c prometheus.Collector) (n int) {
		descriptions := make(chan *prometheus.Desc)
		go func() {
			c.Describe(descriptions)
			close(descriptions)
		}()
		for d := range descriptions {
			if strings.Contains(d.String(), `"drover_sharded_`) {
				n++
			}
		}
		return n
	}
	registry := prometheus.NewRegistry()
	if err := errors.Join(sharded.RegisterMetrics(registry), sharded.RegisterMetrics(registry)); err != nil {
		t.Fatal(err)
	}
	if got, want := count(registry), count(ctrlmetrics.Registry.(prometheus.Collector)); got != want || got == 0 {
		t.Errorf("%d metrics, want the %d in the registry of controller-runtime", got, want)
	}
}
