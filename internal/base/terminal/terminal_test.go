package terminal_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"reflect"
	"strings"
	"testing"

	"pgregory.net/rapid"
	"sigs.k8s.io/yaml"

	"github.com/drover-sh/drover/internal/base/terminal"
)

func TestOnlyWhatControlsATerminalIsEscaped(t *testing.T) {
	const ordinary = "größe 日本語 עברית 👩\u200d💻 a\u00a0b \ufffd " + `"C:\new" 100%`
	for text, want := range map[string]string{
		ordinary:             ordinary,
		"\x1b[31m\x00\a\b":   `\x1b[31m\x00\a\b`,
		"a\r\nb\tc":          `a\r\nb\tc`,
		"\x7f\u0085\u009b":   `\x7f\u0085\u009b`,
		"\x9b\xff":           `\x9b\xff`,
		"\u202e\u2066\u200f": `\u202e\u2066\u200f`,
		"\u2028\u2029":       `\u2028\u2029`,
	} {
		if got := terminal.Sprintf("%s", text); string(got) != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestOnlyTheFormatAndTextMakeTheLayout(t *testing.T) {
	var out strings.Builder
	printer := terminal.NewPrinter(&out)
	printer.Printf("%-3s|%.1f\t%v\n%s", "a", 0.25, []string{"b\n"}, terminal.Sprintf("%s\n", "c\t"))
	printer.Println("d\n", 1)
	if want := "a  |0.2\t[b\\n]\nc\\t\nd\\n 1\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}

func TestAnErrorKeepsOnlyTheLineBreaksOfTheProgram(t *testing.T) {
	const name = "x\x1b\n  forged"
	for want, err := range map[terminal.Text]error{
		`pod x\x1b forged`:                   fmt.Errorf("pod %s", name),
		`open x\x1b forged: EOF`:             &fs.PathError{Op: "open", Path: name, Err: io.EOF},
		"file: EOF\nx\\x1b forged":           fmt.Errorf("file: %w", errors.Join(io.EOF, errors.New(name))),
		"in: EOF\nTry:\n  x\\x1b\\n  forged": fmt.Errorf("in: %w", terminal.Errorf("%w\nTry:\n  %s", io.EOF, name)),
	} {
		if got := terminal.Sprintf("%v", err); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	if err := terminal.Errorf("a\n%w", io.EOF); !errors.Is(err, io.EOF) {
		t.Errorf("%v does not wrap its cause", err)
	}
}

func TestAWriterKeepsLinesAndTabs(t *testing.T) {
	var out strings.Builder
	const text = "a\n\tb\x1b\r"
	n, err := io.WriteString(terminal.NewWriter(&out), text)
	if want := "a\n\tb\\x1b\\r"; out.String() != want || n != len(text) || err != nil {
		t.Errorf("got %q, %d, %v; want %q", out.String(), n, err, want)
	}
}

func TestJSONAndYAMLAreSafeAndKeepTheirValues(t *testing.T) {
	parts := []string{"a", "ü", " ", "\n", "\r", "\t", "\x1b", "\x7f", "\u0085", "\u009b", "\u202e", "\u2028", `\`, `"`, "'", ": ", "#", "1", "yes",
		strings.Repeat("long ", 30)}
	text := rapid.Map(rapid.SliceOfN(rapid.SampledFrom(parts), 0, 6), func(parts []string) string { return strings.Join(parts, "") })
	rapid.Check(t, func(t *rapid.T) {
		want := rapid.MapOf(text, rapid.SliceOfN(text, 1, 3)).Draw(t, "value")
		plain, err := json.Marshal(want)
		if err != nil {
			t.Fatal(err)
		}
		asYAML, err := terminal.MarshalYAML(want)
		if err != nil {
			t.Fatal(err)
		}
		var fromJSON, fromYAML map[string][]string
		asJSON := terminal.JSON(plain)
		if err := errors.Join(json.Unmarshal(asJSON, &fromJSON), yaml.Unmarshal(asYAML, &fromYAML)); err != nil {
			t.Fatal(err)
		}
		if !reflect.DeepEqual(fromJSON, want) || !reflect.DeepEqual(fromYAML, want) {
			t.Fatalf("JSON has %q, YAML has %q", fromJSON, fromYAML)
		}
		if all := string(asJSON) + string(asYAML); !terminal.IsSafe(strings.ReplaceAll(all, "\n", "")) {
			t.Fatalf("not safe: %q", all)
		}
	})
}

func TestYAMLChangesOnlyWhatIsUnsafe(t *testing.T) {
	for document, want := range map[string]string{
		"# ü\na:   [ü]\n":      "# ü\na:   [ü]\n",
		"a: b # \u202e\n":      "a: b # \\u202e\n",
		"a:\n- |-\n  b\n  c\n": "a:\n- \"b\\nc\"\n",
	} {
		if got, err := terminal.YAML([]byte(document)); string(got) != want {
			t.Errorf("%q: got %q, %v; want %q", document, got, err, want)
		}
	}
}
