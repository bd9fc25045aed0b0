package rollups

import (
	"fmt"
	"net/url"
	"strings"
	"unicode"
)

const (
	// maxClusterID bounds an escaped cluster ID: with the store's suffix it has to fit into a file name of 255 bytes.
	maxClusterID = 200
	// maxText bounds texts that are only stored or logged.
	maxText = 1024
)

func oddInClusterID(r rune) bool {
	return !unicode.IsPrint(r) || r == '/' || r == unicode.ReplacementChar
}

// CheckClusterID returns an error that names the field and the value.
func CheckClusterID(id string) error {
	switch {
	case id == "":
		return fmt.Errorf("cluster_id: %q: must not be empty", id)
	case len(url.PathEscape(id)) > maxClusterID:
		return fmt.Errorf("cluster_id: %.40q: must not be longer than %d bytes, escaped as in a URL", id, maxClusterID)
	case id == ".", id == "..": // a store has a directory for each cluster
		return fmt.Errorf("cluster_id: %q: must not be the name of a directory", id)
	case strings.ContainsFunc(id, oddInClusterID):
		return fmt.Errorf("cluster_id: %q: must consist of printable characters other than /", id)
	}
	return nil
}

func checkText(field, text string, limit int) error {
	if len(text) > limit {
		return fmt.Errorf("%s: %.40q: must not be longer than %d bytes", field, text, limit)
	}
	return nil
}

func checkName(field, name string, limit int) error {
	if name == "" {
		return fmt.Errorf("%s: %q: must not be empty", field, name)
	}
	return checkText(field, name, limit)
}
