package autoscaler

import (
	"context"
	"encoding/json"
	"reflect"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/drover-sh/drover/autoscaler/internal/engine/rollups"
	"github.com/drover-sh/drover/autoscaler/provider"
)

func (p refusing) Launch(ctx context.Context, requests ...provider.Request) error {
	if requests[0].Cluster == "refused" {
		return errRefused
	}
	return p.Interface.Launch(ctx, requests...)
}

// playRelease adds the clusters whose records have the versions 2 and 3.
func playRelease(w *world) {
	w.demand("reserved")
	o := w.operator("corrected")
	o.cores = func(string) int64 { return 15 }
	w.demand("corrected", cpuNeed(12, 3))
	w.advance(5 * time.Second)
	for _, m := range w.cloud.Machines() {
		if m.Cluster == o.id {
			w.report(o, Observation{ID: m.ID, State: ObservedReady, NodeName: m.ID, Allocatable: o.allocatable(m),
				Labels: labels.Merge(m.Labels, labels.Set{"example.com/disk": "ssd"})})
		}
	}
	w.advance(25 * time.Second)

	request := reserveRequest("reserved", "job", byZone{"a": 2})
	request.Reservation.Machines[0].Offering = "small"
	r, err := rollups.ReservationFromProto("main", request)
	if err == nil {
		err = w.engine().Dispatch().Reserve(w.clock.Now(), r)
	}
	if err != nil {
		w.t.Fatal(err)
	}
}

// TestWriteFixturesWithEveryField writes the types that are stored as JSON, with a value in every field.
func TestWriteFixturesWithEveryField(t *testing.T) {
	var record Record
	var share Share
	var request provider.Request
	for name, value := range map[string]any{"record.json": &record, "share.json": &share, "request.json": &request} {
		fill(reflect.ValueOf(value).Elem(), "")
		if value == &record {
			record.Version = 5
			record.Machines[0].State = Active
			record.Machines[0].Replacement.Kind = "Outdated"
			record.DeviceTemplates[0].ID = record.Devices["key"].Template
			record.Shapes = append(record.Shapes, record.Shapes[0])
			record.NodeLabels = []string{"first=NodeLabels", "second=NodeLabels"}
		}
		data, err := json.Marshal(value)
		must(t, err)
		writeFixture(t, name, data)
	}
}

func fill(v reflect.Value, name string) {
	switch t := v.Type(); {
	case t == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(epoch))
	case t.Kind() == reflect.Struct:
		for i := range t.NumField() {
			if f := t.Field(i); f.IsExported() || f.Anonymous {
				fill(v.Field(i), f.Name)
			}
		}
	case t.Kind() == reflect.Pointer:
		v.Set(reflect.New(t.Elem()))
		fill(v.Elem(), name)
	case t.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(t, 1, 1))
		fill(v.Index(0), name)
	case t.Kind() == reflect.Map:
		key, value := reflect.New(t.Key()).Elem(), reflect.New(t.Elem()).Elem()
		fill(key, "key")
		fill(value, name)
		v.Set(reflect.MakeMap(t))
		v.SetMapIndex(key, value)
	case t.Kind() == reflect.String:
		v.SetString(name)
	case t.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.CanUint():
		v.SetUint(1)
	case v.CanFloat():
		v.SetFloat(1.5)
	default:
		v.SetInt(1)
	}
}
