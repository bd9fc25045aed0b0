package grpc

import (
	"encoding/json"

	"github.com/drover-sh/drover/internal/capacity/devices"
)

func devicesTo(pools []devices.Pool) string {
	if len(pools) == 0 {
		return ""
	}
	text, _ := json.Marshal(pools) // all values of the type can be encoded
	return string(text)
}

func devicesFrom(text string) ([]devices.Pool, error) {
	if text == "" {
		return nil, nil
	}
	return devices.Parse(text)
}
