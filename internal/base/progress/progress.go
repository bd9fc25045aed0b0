// Package progress shows on a terminal what a slow command is doing. It writes nothing to a file or a pipe, and nothing in the first second.
// Start reading at Start.
package progress

import (
	"io"
	"os"
	"sync"
	"time"

	"golang.org/x/term"

	"github.com/drover-sh/drover/internal/base/terminal"
)

// eraseLine moves the cursor of a terminal to the start of its line, and erases the line.
const eraseLine = "\r\x1b[K"

// Line is a line on a terminal that is written again each second. The methods of a nil Line do nothing.
type Line struct {
	stop func()

	mu     sync.Mutex
	format terminal.Text
	args   []any
	// isVisible: the terminal shows the line.
	isVisible bool
}

// Start returns nil if out is no terminal that can erase a line. Call Stop before anything else is printed.
func Start(out io.Writer) *Line {
	file, isFile := out.(*os.File)
	if !isFile || !term.IsTerminal(int(file.Fd())) || os.Getenv("TERM") == "dumb" {
		return nil
	}
	return start(out, func() int {
		width, _, _ := term.GetSize(int(file.Fd()))
		return width
	})
}

// start takes a function that returns the width of the terminal, or 0 if that is unknown.
func start(out io.Writer, width func() int) *Line {
	stopping := make(chan struct{})
	var drawing sync.WaitGroup
	line := &Line{stop: sync.OnceFunc(func() {
		close(stopping)
		drawing.Wait()
	})}
	drawing.Go(func() { line.draw(terminal.NewPrinter(out), width, stopping) })
	return line
}

// Show sets the text, to which the line adds the time since Start. It is cheap, as it neither formats nor writes. So the caller must not
// change what the arguments point to.
func (l *Line) Show(format terminal.Text, args ...any) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.format = format
	l.args = args
}

// Stop erases the line. It may be called several times.
func (l *Line) Stop() {
	if l != nil {
		l.stop()
	}
}

// Above returns a writer for whole lines, such as warnings, that erases the line first. out is the argument of Start.
func (l *Line) Above(out io.Writer) io.Writer {
	if l == nil {
		return out
	}
	return writerAbove{line: l, out: out}
}

type writerAbove struct {
	line *Line
	out  io.Writer
}

// Write implements io.Writer.
func (w writerAbove) Write(data []byte) (int, error) {
	w.line.mu.Lock()
	defer w.line.mu.Unlock()
	w.line.erase(terminal.NewPrinter(w.out))
	return w.out.Write(data)
}

func (l *Line) draw(out terminal.Printer, width func() int, stopping <-chan struct{}) {
	started := time.Now()
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			l.write(out, time.Since(started), width())
		case <-stopping:
			l.mu.Lock()
			l.erase(out)
			l.mu.Unlock()
			return
		}
	}
}

func (l *Line) write(out terminal.Printer, age time.Duration, width int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	text := terminal.Sprintf("[%s] %s", age.Truncate(time.Second), terminal.Sprintf(l.format, l.args...))
	out.Printf(eraseLine+"%s", cut(string(text), width))
	l.isVisible = true
}

// erase needs the mutex.
func (l *Line) erase(out terminal.Printer) {
	if l.isVisible {
		out.Printf(eraseLine)
	}
	l.isVisible = false
}

// cut keeps a text from wrapping, as only the last row of the terminal is erased.
func cut(text string, width int) string {
	if characters := []rune(text); width > 0 && len(characters) >= width {
		return string(characters[:width-1])
	}
	return text
}
