package v1alpha1

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// object is a YAML mapping before it is decoded into its type.
type object = map[string]any

// converter is a Configuration whose file may have an earlier form, which still loads:
//
//	file        written                                    read as
//	offerings   resources                                  allocatable
//	            taints: ["key=value:Effect"]               taints: [{key: key, value: value, effect: Effect}]
//	            domains: [{zone: a, rack: r1, count: 4}]   domains: [{name: a/r1, stock: 4}]
//	autoscaler  listenAddress: ":https"                    listenAddress: ":443"
//
// An offering must not mix the two forms. Scenario files take only the current form.
type converter interface {
	// convert changes the earlier form of a file to today's. It leaves values of a wrong type to the decoder.
	convert(file object, from origins) field.ErrorList
}

// origins maps the path of a converted field to the path that it has in the file.
type origins map[string]string

// restore makes errors name the fields as they are in the file.
func (o origins) restore(errs field.ErrorList) field.ErrorList {
	for _, err := range errs {
		for converted, written := range o {
			if rest, is := strings.CutPrefix(err.Field, converted); is {
				err.Field = written + rest
				break
			}
		}
	}
	return errs
}

// convert returns the JSON of a file in today's form.
func convert(data []byte, c Configuration) ([]byte, origins, error) {
	earlier, is := c.(converter)
	if !is {
		return data, nil, nil
	}
	var file object
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	if err := decoder.Decode(&file); err != nil {
		return nil, nil, err
	}
	from := origins{}
	if errs := earlier.convert(file, from); len(errs) > 0 {
		return nil, nil, errs.ToAggregate()
	}
	data, err := json.Marshal(file)
	return data, from, err
}

// convert replaces the name of a port, as in :https, by its number.
func (*AutoscalerConfiguration) convert(file object, _ origins) field.ErrorList {
	for _, name := range []string{"listenAddress", "healthProbeBindAddress", "metricsBindAddress"} {
		address, _ := file[name].(string)
		host, service, err := net.SplitHostPort(address)
		if err != nil {
			continue
		}
		if port, err := net.DefaultResolver.LookupPort(context.Background(), "tcp", service); err == nil {
			file[name] = net.JoinHostPort(host, strconv.Itoa(port))
		}
	}
	return nil
}

func (*VNAffinityArgs) convert(file object, _ origins) field.ErrorList {
	role := file["schedulers"]
	delete(file, "schedulers")
	if role == nil {
		return nil
	}
	return field.ErrorList{field.Invalid(field.NewPath("schedulers"), role, "this role was removed, and only one replica of the "+
		"scheduler may be active: delete this field, remove VNAffinity from plugins.postFilter and plugins.bind, set "+
		"leaderElection.leaderElect to true, and delete the ValidatingAdmissionPolicy drover-schedulers-fence")}
}

func (*OfferingList) convert(file object, from origins) (errs field.ErrorList) {
	for i, item := range listOf(file["offerings"]) {
		if offering, is := item.(object); is {
			errs = append(errs, convertOffering(field.NewPath("offerings").Index(i), offering, from)...)
			quoteNumbers(offering["allocatable"])
		}
	}
	return errs
}

// quoteNumbers allows quantities without quotes, as in a pod.
func quoteNumbers(value any) {
	quantities, _ := value.(object)
	for name, quantity := range quantities {
		if number, is := quantity.(json.Number); is {
			quantities[name] = number.String()
		}
	}
}

// listOf returns nil if the value is not a list.
func listOf(value any) []any {
	list, _ := value.([]any)
	return list
}

// convertOffering converts resources to allocatable, taints from text to objects, and zone, rack and count to name and stock.
func convertOffering(path *field.Path, offering object, from origins) (errs field.ErrorList) {
	earlier, today := formsOf(path, offering)
	if len(earlier) == 0 {
		return nil
	}
	if len(today) > 0 {
		return field.ErrorList{field.Invalid(earlier[0].path, earlier[0].value, fmt.Sprintf("must not be combined with %s (%v): an offering "+
			"has either allocatable, taints as objects and domains with name and stock, or resources, taints as text and domains "+
			"with zone, rack and count", today[0].path, today[0].value))}
	}
	rename(path, offering, "resources", "allocatable", from)
	taints := listOf(offering["taints"])
	for i, item := range taints {
		text, _ := item.(string)
		head, effect, found := strings.Cut(text, ":")
		if !found {
			errs = append(errs, field.Invalid(path.Child("taints").Index(i), item, "must be key=value:Effect or key:Effect"))
		}
		key, value, _ := strings.Cut(head, "=")
		taints[i] = object{"key": key, "value": value, "effect": effect}
	}
	for i, item := range listOf(offering["domains"]) {
		if domain, is := item.(object); is {
			errs = append(errs, convertDomain(path.Child("domains").Index(i), domain, from)...)
		}
	}
	return errs
}

func convertDomain(path *field.Path, domain object, from origins) (errs field.ErrorList) {
	part := func(name string) string {
		text, isText := domain[name].(string)
		if !isText && domain[name] != nil {
			errs = append(errs, field.Invalid(path.Child(name), domain[name], "must be a string"))
		}
		errs = append(errs, check(path.Child(name), text, validation.IsValidLabelValue)...)
		return text
	}
	if count, set := domain["count"]; set && count != nil {
		number, _ := count.(json.Number)
		if _, err := strconv.ParseInt(number.String(), 10, 32); err != nil {
			errs = append(errs, field.Invalid(path.Child("count"), count, "must be a number of nodes"))
		}
	}
	name := part("zone")
	rack := part("rack")
	if domain["zone"] == nil || domain["zone"] == "" {
		errs = append(errs, field.Required(path.Child("zone"), "the name of a zone"))
	}
	if rack != "" {
		name += "/" + rack
	}
	delete(domain, "rack")
	domain["zone"] = name
	rename(path, domain, "zone", "name", from)
	rename(path, domain, "count", "stock", from)
	return errs
}

func rename(path *field.Path, o object, earlier, today string, from origins) {
	o[today] = o[earlier]
	delete(o, earlier)
	from[path.Child(today).String()] = path.Child(earlier).String()
}

// setField is a field that a file has.
type setField struct {
	path  *field.Path
	value any
}

// formsOf returns the fields of an offering that only the earlier form has, and those that have replaced them.
func formsOf(path *field.Path, offering object) (earlier, today []setField) {
	find := func(path *field.Path, o object, names ...string) (found []setField) {
		for _, name := range names {
			if value, set := o[name]; set {
				found = append(found, setField{path: path.Child(name), value: value})
			}
		}
		return found
	}
	earlier = find(path, offering, "resources")
	today = find(path, offering, "allocatable")
	for i, taint := range listOf(offering["taints"]) {
		switch at := (setField{path: path.Child("taints").Index(i), value: taint}); taint.(type) {
		case string:
			earlier = append(earlier, at)
		case object:
			today = append(today, at)
		}
	}
	for i, item := range listOf(offering["domains"]) {
		domain, _ := item.(object)
		earlier = append(earlier, find(path.Child("domains").Index(i), domain, "zone", "rack", "count")...)
		today = append(today, find(path.Child("domains").Index(i), domain, "name", "labels", "stock")...)
	}
	return earlier, today
}
