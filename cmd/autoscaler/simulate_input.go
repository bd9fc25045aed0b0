package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/autoscaler/simulate"
	"github.com/drover-sh/drover/internal/app/scenario"
	"github.com/drover-sh/drover/internal/base/documents"
	"github.com/drover-sh/drover/internal/cloud/pricelist"
)

// inputFlags say what to simulate.
type inputFlags struct {
	files             []string
	prices, namespace string
}

// input is a scenario and its text.
type input struct {
	scenario *simulate.Scenario
	text     []byte
	// converted: it was made from Kubernetes objects.
	converted bool
	remarks   []string
}

func (f *inputFlags) load(stdin io.Reader) (*input, error) {
	var all []documents.Document
	for _, file := range f.files {
		data, err := readLimited(file, stdin)
		if err != nil {
			return nil, err
		}
		docs, err := documents.Split(nameOf(file), data)
		if err != nil {
			return nil, err
		}
		if scenario.Is(docs) {
			return f.parse(file, data)
		}
		all = append(all, docs...)
	}
	return f.convert(all)
}

func (f *inputFlags) parse(file string, data []byte) (*input, error) {
	if len(f.files) > 1 || f.prices != "" || f.namespace != "" {
		return nil, errors.New("--prices, --namespace and several files are only for Kubernetes objects, but " + nameOf(file) + " is a scenario")
	}
	parsed, err := simulate.Parse(data)
	if err != nil {
		return nil, fmt.Errorf("scenario %s: %w", file, err)
	}
	return &input{scenario: parsed, text: data}, nil
}

// convert parses the same text that -o scenario prints, so both have the same result.
func (f *inputFlags) convert(docs []documents.Document) (*input, error) {
	objects, err := scenario.Read(docs, cmp.Or(f.namespace, metav1.NamespaceDefault))
	if err != nil {
		return nil, err
	}
	name := cmp.Or(f.prices, pricelist.CloudOf(objects.Nodes()), "aws")
	list, err := pricelist.Text(name)
	if err != nil {
		return nil, err
	}
	title, offerings, err := pricelist.Parse(name, list)
	if err != nil {
		return nil, err
	}
	file, err := scenario.Convert(objects, scenario.Prices{Title: title, Offerings: offerings, BuiltIn: pricelist.IsCloud(name)})
	if err != nil {
		return nil, err
	}
	parsed, err := simulate.Parse(file.YAML)
	if err != nil {
		return nil, file.Explain(err)
	}
	return &input{scenario: parsed, text: file.YAML, converted: true, remarks: file.Remarks}, nil
}

// readLimited reads no more than documents.Split needs to refuse a file.
func readLimited(file string, in io.Reader) ([]byte, error) {
	if file != "-" {
		opened, err := os.Open(file)
		if err != nil {
			return nil, err
		}
		defer opened.Close()
		in = opened
	}
	return io.ReadAll(io.LimitReader(in, documents.MaxSize+1))
}

func nameOf(file string) string {
	if file == "-" {
		return "standard input"
	}
	return file
}
