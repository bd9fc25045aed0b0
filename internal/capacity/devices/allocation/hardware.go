package allocation

import (
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"

	resourcev1 "k8s.io/api/resource/v1"

	"github.com/drover-sh/drover/internal/capacity/devices"
)

// Hardware is what a roll-up needs of a node's slices. It never changes, so a caller keeps it until the slices change.
type Hardware struct {
	// template is the same for nodes whose devices differ only in identifiers, and has those of one such node. It is nil if the devices are
	// too many for a template. exact returns one with this node's identifiers.
	template *devices.Template
	exact    func() *devices.Template
	// identifiers are the names of these attributes.
	identifiers []string
	id          string
	// devices are in the order of the template.
	devices []deviceID
}

// HardwareOf returns nil if the slices have no devices.
func HardwareOf(published []*resourcev1.ResourceSlice) *Hardware {
	pools := devices.PoolsOf(published)
	if len(pools) == 0 {
		return nil
	}
	anonymous, identifiers := devices.Anonymize(pools)
	type key string
	id := idOf(anonymous)
	return &Hardware{
		template:    cached(key(id), func() *devices.Template { return pack(pools, id) }),
		exact:       sync.OnceValue(func() *devices.Template { return pack(pools, idOf(pools)) }),
		identifiers: identifiers,
		id:          idOf(pools),
		devices:     idsOf(devices.Current(published)),
	}
}

// Equal reports whether two nodes have the same devices. Either may be nil.
func (h *Hardware) Equal(other *Hardware) bool {
	if h == nil || other == nil {
		return h == other
	}
	return h.id == other.id && slices.Equal(h.devices, other.devices)
}

// templateFor returns the exact template if one of the selectors may read an identifier.
func (h *Hardware) templateFor(selectors string) *devices.Template {
	if slices.ContainsFunc(h.identifiers, func(name string) bool { return strings.Contains(selectors, path.Base(name)) }) {
		return h.exact()
	}
	return h.template
}

func idOf(pools []devices.Pool) string {
	text, _ := json.Marshal(pools) // if it fails, pack does, too
	return fmt.Sprintf("%.8x", digest(string(text)))
}

// pack returns nil if the pools are invalid.
func pack(pools []devices.Pool, id string) *devices.Template {
	t, err := devices.Pack(pools)
	if err != nil {
		return nil
	}
	t.ID = id
	return t
}
