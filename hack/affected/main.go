// Command affected prints the packages whose tests can have another result than at a commit, in all modules of the repository. It compares
// the work tree with that commit, and follows imports, the paths that the code names, and the programs that tests start. In doubt it
// prints a package. It compiles and downloads nothing.
//
//	go run ./hack/affected -why HEAD
//
// Start reading at packages.affectedBy.
package main

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
)

func main() {
	why := flag.Bool("why", false, "also print how the change reaches each package")
	flag.Usage = func() {
		fmt.Fprintln(os.Stderr, "usage: go run ./hack/affected [-why] COMMIT")
		flag.PrintDefaults()
	}
	flag.Parse()
	if flag.NArg() != 1 {
		flag.Usage()
		os.Exit(2)
	}
	affected, err := affectedSince(".", flag.Arg(0))
	if err != nil {
		fmt.Fprintln(os.Stderr, "affected:", err)
		os.Exit(1)
	}
	for _, dir := range slices.Sorted(maps.Keys(affected)) {
		if *why {
			fmt.Printf("./%s: %s\n", dir, affected[dir])
		} else {
			fmt.Printf("./%s\n", dir)
		}
	}
}

// affectedSince returns the affected packages of the repository that contains dir.
func affectedSince(dir, commit string) (reasons, error) {
	repo, err := findRepository(dir)
	if err != nil {
		return nil, err
	}
	all, err := repo.packages()
	if err != nil {
		return nil, err
	}
	if !repo.has(commit) {
		fmt.Fprintf(os.Stderr, "affected: commit %q is not in this clone, so all packages count\n", commit)
		return all.each("the commit is unknown"), nil
	}
	changed, err := repo.changedSince(commit)
	if err != nil {
		return nil, err
	}
	return all.affectedBy(changed), nil
}
