// Command kubectl-drover is the kubectl plugin `kubectl drover`: see package internal/kubectl.
package main

import (
	"github.com/drover-sh/drover/internal/base/component"
	"github.com/drover-sh/drover/internal/kubectl"
)

func main() { component.Execute(kubectl.Command()) }
