package decoding

import (
	"encoding/binary"
	"strings"
	"testing"
)

const (
	config     = "kind: Config\nscript: |\n  ---\n  ...\n"
	configJSON = `{"kind":"Config","script":"---\n...\n"}`
)

// encodings returns a text as different editors and shells save it.
func encodings(text string) map[string]string {
	crlf := strings.ReplaceAll(text, "\n", "\r\n")
	return map[string]string{
		"UTF-8":             text,
		"CRLF":              crlf,
		"a byte order mark": "\ufeff" + text,
		"UTF-16LE":          utf16(binary.LittleEndian, crlf),
		"UTF-16BE":          utf16(binary.BigEndian, text),
	}
}

func TestAllFormsOfOneDocumentGiveTheSameJSON(t *testing.T) {
	for name, text := range map[string]string{
		"YAML":                        config,
		"JSON":                        configJSON,
		"JSON and a comment":          configJSON + "\n# the end\n",
		"a leading separator":         "---\n" + config,
		"on the line of a separator":  "--- " + configJSON,
		"a trailing separator":        config + "---\n",
		"a separator without newline": config + "---",
		"an end marker":               config + "...\n",
		"empty documents":             "---\n---\n\n---\n" + config + "---\n---\nnull\n--- {}\n",
		"documents of comments":       "# a\n---\n# b\n---\n" + config + "--- # c\n# d\n",
		"Helm's comments":             "---\n# Source: a.yaml\n---\n# Source: b.yaml\n" + config + "---\n# Source: c.yaml\n",
		"a directive":                 "%YAML 1.1\n---\n" + config,
	} {
		for encoding, data := range encodings(text) {
			if got, err := OnlyDocument([]byte(data)); err != nil || string(got) != configJSON {
				t.Errorf("%s, %s: got %s and the error %v, want %s", name, encoding, got, err, configJSON)
			}
		}
	}
}

func TestContentAfterTheFirstDocumentIsAnErrorWithItsLine(t *testing.T) {
	for name, test := range map[string]struct{ text, want string }{
		"after a separator":          {config + "---\ndryRun: true\n", "line 6: a second YAML document"},
		"after an end marker":        {config + "...\ndryRun: true\n", "line 6: a second YAML document"},
		"on the line of a separator": {config + "--- {dryRun: true}\n", "line 5: a second YAML document"},
		"after empty documents":      {"---\n" + config + "---\n# a\n---\n# b\ndryRun: true\n", "line 10: a second YAML document"},
		"a scalar":                   {config + "---\ndryRun\n", "line 6: a second YAML document"},
		"JSON on two lines":          {configJSON + "\n" + `{"dryRun": true}`, "line 2: a second YAML document"},
		"JSON on one line":           {configJSON + `{"dryRun": true}`, "line 1: a second YAML document"},
		"YAML after JSON":            {configJSON + "\ndryRun: true\n", "line 2: a second YAML document"},
		"before a broken one":        {config + "---\ndryRun: true\n---\na: b: c\n", "line 6: a second YAML document"},
		"a broken document":          {config + "---\na: b: c\n", "line 6: "},
		"broken text after JSON":     {configJSON + "\n}", "line 2: "},
		"two flow mappings":          {"{kind: Config}\n{dryRun: true}\n", "line 2: "},
		"less indentation":           {"  kind: Config\ndryRun: true\n", "line 2: Config: text follows the end of the document"},
		"a control character":        {config + "\x1a", "line 5: "},
		"Unicode's line separator":   {"kind: Config\u2028---\u2028dryRun: true\n", "line 2: "},
		"files without a separator":  {"---\n" + config + config, `line 6: key "kind" already set`},
	} {
		for encoding, data := range encodings(test.text) {
			if got, err := OnlyDocument([]byte(data)); err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("%s, %s: got %s and the error %v, want %q", name, encoding, got, err, test.want)
			}
		}
	}
}
