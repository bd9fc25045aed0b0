package main

import (
	"bytes"
	"crypto/sha256"
	"debug/buildinfo"
	"fmt"
	"runtime/debug"
	"strings"

	"github.com/spdx/tools-golang/json"
	"github.com/spdx/tools-golang/spdx"
	"github.com/spdx/tools-golang/spdx/v2/common"
)

const noAssertion = "NOASSERTION"

// sbomOf returns an SBOM in SPDX 2.3 with the modules in the program's build information, and Go's standard library.
func sbomOf(program string, binary []byte) ([]byte, error) {
	info, err := buildinfo.Read(bytes.NewReader(binary))
	if err != nil {
		return nil, err
	}
	created := "1970-01-01T00:00:00Z"
	revision := ""
	for _, s := range info.Settings {
		switch s.Key {
		case "vcs.time":
			created = s.Value
		case "vcs.revision":
			revision = s.Value
		}
	}
	sum := sha256.Sum256(binary)
	document := &spdx.Document{
		SPDXVersion: spdx.Version, DataLicense: spdx.DataLicense, SPDXIdentifier: "DOCUMENT", DocumentName: program,
		DocumentNamespace: fmt.Sprintf("https://%s/spdx/%s-%x", info.Main.Path, program, sum),
		CreationInfo:      &spdx.CreationInfo{Created: created, Creators: []common.Creator{{CreatorType: "Tool", Creator: "drover-images"}}},
	}
	add := func(id, name, version, license, purl string) *spdx.Package {
		p := &spdx.Package{
			PackageName: name, PackageSPDXIdentifier: common.ElementID(id), PackageVersion: version, PackageDownloadLocation: noAssertion,
			PackageLicenseConcluded: noAssertion, PackageLicenseDeclared: license, PackageCopyrightText: noAssertion,
			PackageExternalReferences: []*spdx.PackageExternalReference{
				{Category: common.CategoryPackageManager, RefType: common.TypePackageManagerPURL, Locator: purl},
			},
		}
		document.Packages = append(document.Packages, p)
		return p
	}
	relate := func(from, relationship, to string) {
		document.Relationships = append(document.Relationships, &spdx.Relationship{
			RefA: common.MakeDocElementID("", from), Relationship: relationship, RefB: common.MakeDocElementID("", to),
		})
	}
	own := add("Program", program, revision, "Apache-2.0", purl(&info.Main))
	own.PackageChecksums = []common.Checksum{{Algorithm: common.SHA256, Value: fmt.Sprintf("%x", sum)}}
	relate("DOCUMENT", common.TypeRelationshipDescribe, "Program")
	for i, m := range append([]*debug.Module{{Path: "stdlib", Version: strings.TrimPrefix(info.GoVersion, "go")}}, info.Deps...) {
		if m.Replace != nil {
			m = m.Replace
		}
		id := fmt.Sprintf("Module-%d", i)
		add(id, m.Path, m.Version, noAssertion, purl(m))
		relate("Program", common.TypeRelationshipContains, id)
	}
	var text bytes.Buffer
	err = json.Write(document, &text, json.Indent(" "))
	return text.Bytes(), err
}

// purl names a Go module for scanners.
func purl(m *debug.Module) string {
	if m.Version == "" || m.Version == "(devel)" {
		return "pkg:golang/" + m.Path
	}
	return "pkg:golang/" + m.Path + "@" + strings.ReplaceAll(m.Version, "+", "%2B")
}
