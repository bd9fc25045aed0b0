package main

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
)

// bufConfig has the strictest rules of buf. The repository's buf.yaml cannot turn them off.
const bufConfig = `{"version": "v2", "breaking": {"use": ["FILE"]}}`

// compareProtobuf runs `buf breaking`. buf has to be in the PATH.
func compareProtobuf(released, current *tree) ([]change, error) {
	const dir = "api/rpc"
	out, err := output(current.dir, "buf", "breaking", dir, "--against", filepath.Join(released.dir, dir),
		"--config", bufConfig, "--against-config", bufConfig, "--error-format", "json")
	if out == "" {
		return nil, err
	}
	var changes []change
	for line := range strings.Lines(out) {
		finding := struct{ Path, Message string }{Path: dir}
		if err := json.Unmarshal([]byte(line), &finding); err != nil {
			return nil, fmt.Errorf("output of buf: %q: %w", line, err)
		}
		changes = append(changes, change{name: finding.Path, what: finding.Message})
	}
	return changes, nil
}
