package devices

import (
	"encoding/json"
	"fmt"

	"github.com/drover-sh/drover/internal/base/decoding"
)

// Parse reads pools from JSON that a person or another program has written. It returns only pools that Pack accepts. Errors name the field.
func Parse(text string) ([]Pool, error) {
	var list json.RawMessage
	if err := decode([]byte(text), &list); err != nil {
		return nil, fmt.Errorf("devices: %w", err)
	}
	var parent struct { // so that the paths in errors begin with "devices"
		Devices []Pool `json:"devices"`
	}
	if err := decoding.Strict(fmt.Appendf(nil, `{"devices":%s}`, list), &parent); err != nil {
		return nil, err
	}
	if _, err := Pack(parent.Devices); err != nil {
		return nil, err
	}
	return parent.Devices, nil
}
