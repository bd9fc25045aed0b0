package wellknown

import "testing"

func TestAKubeletRefusesMostLabelsOfKubernetes(t *testing.T) {
	for key, want := range map[string]bool{
		"node-role.kubernetes.io/worker": true, "topology.kubernetes.io/rack": true, "kubernetes.io/role": true, "k8s.io/a": true,
		"topology.kubernetes.io/zone": false, "node.kubernetes.io/pool": false, "cluster.x-k8s.io/a": false, "kubernetes.io": false, "pool": false,
	} {
		if got := len(RefusedByKubelet(map[string]string{key: ""})) == 1; got != want {
			t.Errorf("%s is refused: %t, want %t", key, got, want)
		}
	}
}
