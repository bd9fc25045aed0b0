package playground

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// `make demo` plays the stories in parts, and builds more programs between them.
func TestMakeDemoPlaysTheStoriesOfTheDemo(t *testing.T) {
	makefile, err := os.ReadFile("../Makefile")
	must(t, err)
	var played []string
	for _, match := range regexp.MustCompile(`(?m)^\t@\$\(BIN\)/playground run (.*)$`).FindAllSubmatch(makefile, -1) {
		played = append(played, strings.Fields(string(match[1]))...)
	}
	var want []string
	for _, story := range Stories() {
		if !story.NotInDemo {
			want = append(want, story.Name)
		}
	}
	if !slices.Equal(played, want) {
		t.Errorf("make demo plays %v, want %v", played, want)
	}
}
