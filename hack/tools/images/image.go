package main

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

const sbomSuffix = ".spdx.json"

// file is a file in a layer or an archive, without time and owner.
type file struct {
	name string
	mode int64
	data []byte
}

func writeTar(w io.Writer, files ...file) error {
	t := tar.NewWriter(w)
	for _, f := range files {
		if err := t.WriteHeader(&tar.Header{Name: f.name, Mode: f.mode, Size: int64(len(f.data))}); err != nil {
			return err
		}
		if _, err := t.Write(f.data); err != nil {
			return err
		}
	}
	return t.Close()
}

// imageOf returns an image with the programs, of which the first is the entry point. It writes the SBOM of each beside it.
func imageOf(arch string, paths ...string) (v1.Image, error) {
	var files []file
	for _, path := range paths {
		binary, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		program := filepath.Base(path)
		sbom, err := sbomOf(program, binary)
		if err != nil {
			return nil, err
		}
		if err := os.WriteFile(path+sbomSuffix, sbom, 0o644); err != nil {
			return nil, err
		}
		files = append(files, file{program, 0o755, binary}, file{program + sbomSuffix, 0o644, sbom})
	}
	var content bytes.Buffer
	if err := writeTar(&content, files...); err != nil {
		return nil, err
	}
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(content.Bytes())), nil
	}, tarball.WithMediaType(types.OCILayer))
	if err != nil {
		return nil, err
	}
	image, err := mutate.AppendLayers(mutate.MediaType(empty.Image, types.OCIManifestSchema1), layer)
	if err != nil {
		return nil, err
	}
	config, err := image.ConfigFile()
	if err != nil {
		return nil, err
	}
	config = config.DeepCopy()
	config.OS = "linux"
	config.Architecture = arch
	config.Config = v1.Config{User: "65532:65532", Entrypoint: []string{"/" + files[0].name}, WorkingDir: "/"}
	return mutate.ConfigFile(mutate.ConfigMediaType(image, types.OCIConfigJSON), config)
}

// indexOf returns the index of a program's images for several architectures.
func indexOf(images []v1.Image) (v1.ImageIndex, error) {
	index := mutate.IndexMediaType(empty.Index, types.OCIImageIndex)
	for _, image := range images {
		config, err := image.ConfigFile()
		if err != nil {
			return nil, err
		}
		index = mutate.AppendManifests(index, mutate.IndexAddendum{Add: image, Descriptor: v1.Descriptor{Platform: config.Platform()}})
	}
	return index, nil
}

type tagged struct {
	v1.Image
	tag string
}

// writeArchive writes images in the format of `docker save`.
func writeArchive(path string, images []tagged) error {
	var manifest tarball.Manifest
	var files []file
	for _, image := range images {
		config, err := image.ConfigName()
		if err != nil {
			return err
		}
		text, err := image.RawConfigFile()
		if err != nil {
			return err
		}
		entry := tarball.Descriptor{Config: config.Hex + ".json", RepoTags: []string{image.tag}}
		files = append(files, file{entry.Config, 0o644, text})
		layers, err := image.Layers()
		if err != nil {
			return err
		}
		for _, layer := range layers {
			digest, err := layer.Digest()
			if err != nil {
				return err
			}
			content, err := layer.Compressed()
			if err != nil {
				return err
			}
			data, err := io.ReadAll(content)
			if err := errors.Join(err, content.Close()); err != nil {
				return err
			}
			entry.Layers = append(entry.Layers, digest.Hex+".tar.gz")
			files = append(files, file{digest.Hex + ".tar.gz", 0o644, data})
		}
		manifest = append(manifest, entry)
	}
	text, err := json.Marshal(manifest)
	if err != nil {
		return err
	}
	out, err := os.Create(path)
	if err != nil {
		return err
	}
	return errors.Join(writeTar(out, append(files, file{"manifest.json", 0o644, text})...), out.Close())
}
