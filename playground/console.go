package playground

import (
	"os"
	"strings"

	"golang.org/x/term"

	"github.com/drover-sh/drover/internal/base/terminal"
)

// tableRows is the number of rows shown of a long table.
const tableRows = 4

// Console writes the progress as lines of text. On a terminal, the last line shows the current status.
type Console struct {
	out    *os.File
	live   bool // out is a terminal
	status bool // the last line is a status
}

// NewConsole returns a console that writes to f.
func NewConsole(f *os.File) *Console {
	return &Console{out: f, live: term.IsTerminal(int(f.Fd())) && os.Getenv("TERM") != "dumb"}
}

// Line writes a line. It escapes control characters in the arguments.
func (c *Console) Line(format string, args ...any) {
	c.clear()
	terminal.NewPrinter(c.out).Printf(terminal.Text(format)+"\n", args...)
}

// Status shows the current status on a terminal. The next line or status replaces it.
func (c *Console) Status(format string, args ...any) {
	if !c.live {
		return
	}
	text := []rune(terminal.Sprintf(terminal.Text(format), args...))
	if width, _, err := term.GetSize(int(c.out.Fd())); err == nil && len(text) >= width {
		text = text[:max(width-1, 0)]
	}
	c.clear()
	terminal.NewPrinter(c.out).Printf("%s", string(text))
	c.status = true
}

func (c *Console) clear() {
	if c.status {
		terminal.NewPrinter(c.out).Printf("\r\x1b[2K")
	}
	c.status = false
}

// Output shows a command and its output: of each table the header and the first rows.
func (c *Console) Output(prompt, command, text string, maxRows int) {
	c.Line("%10s $ %s", prompt, command)
	for table := range strings.SplitSeq(strings.TrimSpace(text), "\n\n") {
		rows := strings.Split(strings.TrimSpace(table), "\n")
		for i, row := range rows {
			if i > maxRows {
				c.Line("           ... %d more", len(rows)-i)
				break
			}
			c.Line("           %s", strings.TrimRight(row, " "))
		}
	}
}
