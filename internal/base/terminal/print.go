package terminal

import (
	"fmt"
	"io"
)

// Text may be printed as it is. It is a constant of the program, or a result of Sprintf. Do not convert a variable to it.
type Text string

// Sprintf is fmt.Sprintf, but escapes each argument that is not a Text. So only the format can break a line or start a column.
// An error also keeps the line breaks of errors.Join and Errorf.
func Sprintf(format Text, args ...any) Text {
	escaped := make([]any, len(args))
	for i, arg := range args {
		escaped[i] = argument{value: arg}
	}
	return Text(fmt.Sprintf(string(format), escaped...))
}

type argument struct{ value any }

// Format implements fmt.Formatter.
func (a argument) Format(state fmt.State, verb rune) {
	format := fmt.FormatString(state, verb)
	switch value := a.value.(type) {
	case Text:
		fmt.Fprintf(state, format, value)
	case error:
		fmt.Fprintf(state, format, errorText(value))
	default:
		fmt.Fprint(state, escape(fmt.Sprintf(format, value), ""))
	}
}

// Printer prints text for a person. It is no io.Writer, so code that gets a Printer cannot forget to escape.
type Printer struct{ out io.Writer }

// NewPrinter returns a Printer that writes to out.
func NewPrinter(out io.Writer) Printer { return Printer{out: out} }

// Printf prints the result of Sprintf.
func (p Printer) Printf(format Text, args ...any) { fmt.Fprint(p.out, Sprintf(format, args...)) }

// Println prints its escaped arguments on one line, with spaces between them.
func (p Printer) Println(args ...any) {
	for i, arg := range args {
		if i > 0 {
			p.Printf(" ")
		}
		p.Printf("%v", arg)
	}
	p.Printf("\n")
}
