// Package pages reads commands and other code from the documentation, for tests that run it. Start reading at Commands.
package pages

import (
	"fmt"
	"os"
	"strings"
)

// Block is a code block in a page: fenced or indented.
type Block struct {
	Page     string
	Line     int    // the first line's number
	Section  string // the text of the last heading
	Language string // of a fenced block
	Text     string // without the common indentation
}

func (b Block) String() string { return fmt.Sprintf("%s:%d", b.Page, b.Line) }

// Blocks returns the code blocks of a page.
func Blocks(path string) ([]Block, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var blocks []Block
	var section, indent string
	fenced := false
	open := false // open: in a fenced or indented block
	for i, line := range strings.Split(string(data), "\n") {
		trimmed := strings.TrimLeft(line, " ")
		spaces := line[:len(line)-len(trimmed)]
		switch {
		case strings.HasPrefix(trimmed, "```"):
			fenced = !fenced
			open = fenced
			if fenced {
				indent = spaces
				blocks = append(blocks, Block{Page: path, Line: i + 2, Section: section, Language: trimmed[3:]})
			}
		case fenced:
			blocks[len(blocks)-1].Text += strings.TrimPrefix(line, indent) + "\n"
		case trimmed == "":
			if open {
				blocks[len(blocks)-1].Text += "\n"
			}
		case len(spaces) >= 4:
			if !open {
				open = true
				indent = spaces
				blocks = append(blocks, Block{Page: path, Line: i + 1, Section: section})
			}
			blocks[len(blocks)-1].Text += strings.TrimPrefix(line, indent) + "\n"
		default:
			open = false
			if title, heading := strings.CutPrefix(strings.TrimLeft(line, "#"), " "); heading && line[0] == '#' {
				section = title
			}
		}
	}
	return blocks, nil
}

// Command is a command line in a page.
type Command struct {
	Block
	Env  []string // NAME=value before the program
	Args []string // beginning with the program
}

func (c Command) String() string { return c.Block.String() + ": " + strings.Join(c.Args, " ") }

// Commands returns the commands of these programs in a section of a page. An empty section means all.
func Commands(path, section string, programs ...string) ([]Command, error) {
	blocks, err := Blocks(path)
	if err != nil {
		return nil, err
	}
	var commands []Command
	for _, b := range blocks {
		if section != "" && b.Section != section {
			continue
		}
		for _, words := range split(b.Text) {
			c := Command{Block: b}
			for len(words) > 0 && isVariable(words[0]) {
				c.Env = append(c.Env, words[0])
				words = words[1:]
			}
			c.Args = words
			if len(words) > 0 && wanted(words[0], programs) {
				commands = append(commands, c)
			}
		}
	}
	return commands, nil
}

func wanted(word string, programs []string) bool {
	for _, p := range programs {
		if word == p || (strings.HasSuffix(p, "/") && strings.HasPrefix(word, p)) {
			return true
		}
	}
	return false
}

func isVariable(word string) bool {
	name, _, found := strings.Cut(word, "=")
	return found && name != "" && strings.Trim(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_") == ""
}

// split splits a shell script into commands, and these into words. It supports quotes, comments, pipes, continued lines and the word "do" of a loop.
func split(text string) (commands [][]string) {
	var words []string
	var word strings.Builder
	quote := rune(0)
	started := false
	endWord := func() {
		if started {
			words = append(words, word.String())
		}
		word.Reset()
		started = false
	}
	end := func() {
		endWord()
		for len(words) > 0 && (words[0] == "$" || words[0] == "do" || words[0] == "sudo") {
			words = words[1:]
		}
		if len(words) > 0 {
			commands = append(commands, words)
		}
		words = nil
	}
	runes := []rune(strings.ReplaceAll(text, "\\\n", " "))
	for i := 0; i < len(runes); i++ {
		switch r := runes[i]; {
		case quote != 0 && r == quote:
			quote = 0
		case quote != 0:
			word.WriteRune(r)
		case r == '\'' || r == '"':
			quote = r
			started = true
		case r == '#' && !started:
			for i+1 < len(runes) && runes[i+1] != '\n' {
				i++
			}
		case r == '\n' || r == '|' || r == ';' || r == '&':
			end()
		case r == ' ':
			endWord()
		default:
			started = true
			word.WriteRune(r)
		}
	}
	end()
	return commands
}
