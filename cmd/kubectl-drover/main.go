// Command kubectl-drover is the kubectl plugin `kubectl drover`: see package internal/app/kubectl.
package main

import (
	"github.com/drover-sh/drover/internal/app/component"
	"github.com/drover-sh/drover/internal/app/kubectl"
)

func main() { component.Execute(kubectl.Command()) }
