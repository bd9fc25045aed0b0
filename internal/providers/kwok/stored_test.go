package kwok

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestANodeOfAReleaseKeepsItsDevices(t *testing.T) {
	const fixtures = "../../../test/stored/testdata"
	files, err := filepath.Glob(filepath.Join(fixtures, "*", "node-with-devices.json"))
	if err != nil || len(files) == 0 {
		t.Fatalf("fixtures %v: %v", files, err)
	}
	for _, file := range files {
		var n corev1.Node
		data, err := os.ReadFile(file)
		if err == nil {
			err = json.Unmarshal(data, &n)
		}
		if err != nil {
			t.Fatal(err)
		}
		pools, err := unpackDevices(n.Annotations[annotationDevices])
		if err != nil || len(pools) != 2 || pools[0].Driver != "gpu.nvidia.com" || pools[0].Count != 8 {
			t.Errorf("%s: got %+v and the error %v, want eight GPUs and a network card", file, pools, err)
		}
	}
}
