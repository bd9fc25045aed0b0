// Package page writes the result of a simulation as one page of HTML. The page has no scripts and loads nothing, and all text in it is escaped.
// The package knows nothing of the simulator.
//
// Start reading at Write.
package page

import (
	_ "embed"
	"html/template"
	"io"
)

// Section is about one cluster, or about all.
type Section struct {
	Name string
	// Figures have the same names in all sections.
	Figures []Figure
	// Lists without entries are left out.
	Lists []List
	// History is plotted, unless it is nil.
	History *History
}

// Figure is a value with its name.
type Figure struct{ Name, Value string }

// List counts things by name.
type List struct {
	Title  string
	Counts map[string]int
}

//go:embed page.html
var source string

// Write writes a page about all clusters, and then about each of the clusters, if there are any.
func Write(out io.Writer, title string, all Section, clusters []Section) error {
	t, err := template.New("page").Funcs(template.FuncMap{
		"charts": (*History).charts,
		"length": func(h *History) string { return short(h.length) },
	}).Parse(source)
	if err != nil {
		return err
	}
	return t.Execute(out, struct {
		Title    string
		All      Section
		Clusters []Section
	}{Title: title, All: all, Clusters: clusters})
}
