package main

import (
	"encoding/json"
	"fmt"
	"strings"
)

// bufConfig has the strictest rules of buf. The repository's buf.yaml cannot turn them off.
const bufConfig = `{"version": "v2", "modules": [{"path": "api/rpc"}], "breaking": {"use": ["FILE"]}}`

// compareProtobuf runs `buf breaking`. buf has to be in the PATH.
func compareProtobuf(released, current *tree) ([]change, error) {
	out, err := output(current.dir, "buf", "breaking", "--against", released.dir,
		"--config", bufConfig, "--against-config", bufConfig, "--error-format", "json")
	if out == "" {
		return nil, err
	}
	var changes []change
	for line := range strings.Lines(out) {
		finding := struct{ Path, Message string }{Path: "api/rpc"}
		if err := json.Unmarshal([]byte(line), &finding); err != nil {
			return nil, fmt.Errorf("output of buf: %q: %w", line, err)
		}
		changes = append(changes, change{name: finding.Path, what: finding.Message})
	}
	return changes, nil
}
