package terminal

import (
	"fmt"
	"regexp"
	"strings"
)

// Errorf is fmt.Errorf for a message of several lines. A Printer keeps the line breaks of its format.
func Errorf(format Text, args ...any) error {
	return &formattedError{
		err:  fmt.Errorf(string(format), args...),
		text: Sprintf(Text(strings.ReplaceAll(string(format), "%w", "%v")), args...),
	}
}

type formattedError struct {
	err  error
	text Text
}

// Error implements error.
func (e *formattedError) Error() string { return e.err.Error() }

// Unwrap returns the result of fmt.Errorf.
func (e *formattedError) Unwrap() error { return e.err }

// errorText escapes the message of an error. It finds the message of each cause in it, as only a line break between two causes is known
// not to be from a user.
func errorText(err error) Text {
	var causes []error
	switch err := err.(type) { //nolint:errorlint // it visits each error of the tree
	case *formattedError:
		return err.text
	case interface{ Unwrap() []error }:
		causes = err.Unwrap()
	case interface{ Unwrap() error }:
		causes = []error{err.Unwrap()}
	}
	var text Text
	rest := err.Error()
	for _, cause := range causes {
		if cause == nil {
			continue
		}
		before, after, found := strings.Cut(rest, cause.Error())
		if !found {
			continue
		}
		if before == "\n" && text != "" {
			text += "\n"
		} else {
			text += oneLine(before)
		}
		text += errorText(cause)
		rest = after
	}
	return text + oneLine(rest)
}

var lineBreak = regexp.MustCompile(`\n[\n\t ]*`)

// oneLine escapes a part of a message. A line break becomes a space, so that the messages of libraries with several lines stay readable.
func oneLine(message string) Text {
	return Text(escape(lineBreak.ReplaceAllString(message, " "), ""))
}
