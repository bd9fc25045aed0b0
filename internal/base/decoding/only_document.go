package decoding

import (
	"fmt"

	"sigs.k8s.io/yaml"
)

// OnlyDocument returns the document of a configuration file as JSON. A second document is an error, because YAML libraries would drop its
// settings silently. Empty documents do not count. Repeated keys are errors, too. Errors name the line, and the caller adds the file.
func OnlyDocument(data []byte) ([]byte, error) {
	var s splitter
	err := s.split(data)
	if len(s.documents) > 1 {
		return nil, fmt.Errorf("line %d: a second YAML document starts here; merge it into the first one, or remove it", s.documents[1].source.line)
	}
	if err != nil {
		return nil, err
	}
	if len(s.documents) == 0 {
		return []byte("{}"), nil
	}
	return yaml.YAMLToJSONStrict(s.documents[0].YAML())
}
