package store

import (
	"crypto/rand"
	"fmt"
	"net/url"
	"regexp"
	"strconv"
	"strings"
)

// The store has one roll-up and one record for each cluster. In a directory, which only one process uses, these are
// <cluster>.json. In object storage each save creates a new object <cluster>/<version>.json and deletes the previous one. An
// object is created only if its name does not exist, so if two processes save the same version, one fails. Restore adds such a version
// to a directory, too.
//
// A large one has only changes, and refers to <cluster>/base-<version>-<random>.json.
const (
	rollUpPrefix    = "v1/rollups/"
	recordPrefix    = "v1/machines/"
	sharePrefix     = "v1/replicas/"
	contactsPrefix  = "v1/contacts/"
	forgottenPrefix = "v1/forgotten/"
	objectSuffix    = ".json"
)

// stored is an object of the store.
type stored struct {
	prefix, cluster string
	version         int64
}

func (o stored) key() string {
	if o.version == 0 {
		return o.fileName()
	}
	return fmt.Sprintf("%s%012d%s", o.folder(), o.version, objectSuffix)
}

// fileName is the key without a version.
func (o stored) fileName() string { return o.prefix + url.PathEscape(o.cluster) + objectSuffix }

// folder has the versions and the bases of the object.
func (o stored) folder() string { return o.prefix + url.PathEscape(o.cluster) + "/" }

// parseStored parses an object's name. It returns false for other objects.
func parseStored(prefix, key string) (o stored, ok bool) {
	name, ok := strings.CutSuffix(strings.TrimPrefix(key, prefix), objectSuffix)
	name, version, versioned := strings.Cut(name, "/")
	cluster, err := url.PathUnescape(name)
	o = stored{prefix: prefix, cluster: cluster}
	if versioned && err == nil {
		o.version, err = strconv.ParseInt(version, 10, 64)
	}
	return o, ok && err == nil && o.key() == key
}

// newBaseName returns a name that is used only once. version is the first one that may refer to the base.
func newBaseName(version int64) string {
	return fmt.Sprintf("base-%012d-%s%s", version, rand.Text(), objectSuffix)
}

var baseName = regexp.MustCompile(`^base-(\d+)-[A-Z0-9]+\.json$`)

// parseBaseName is the reverse of newBaseName.
func parseBaseName(name string) (version int64, ok bool) {
	match := baseName.FindStringSubmatch(name)
	if match == nil {
		return 0, false
	}
	version, err := strconv.ParseInt(match[1], 10, 64)
	return version, err == nil
}
