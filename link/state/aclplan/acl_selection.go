package aclplan

import "slices"

// readingPart has what is left of an ALLOW for a reader. Kafka implies these operations too.
var readingPart = map[string]string{aclAll: aclRead, "ALTER": "DESCRIBE", "DELETE": "DESCRIBE", "ALTER_CONFIGS": "DESCRIBE_CONFIGS"}

// Selected returns the entries of the source that the link copies, under the names of the source.
func (f ACLFacts) Selected() []ACL {
	list := slices.Clone(f.Source)
	if f.FromHere != nil {
		list = slices.DeleteFunc(list, f.FromHere)
	}
	if f.OfTopics {
		list = f.divided(list)
	}
	return slices.DeleteFunc(list, func(a ACL) bool { return !f.Match(a) })
}

// divided adds the parts of those entries that the filters do not match as a whole. A DENY for a pattern becomes one for each topic that has an
// ALLOW, so that it stops nobody on the other topics of this cluster.
func (f ACLFacts) divided(list []ACL) (parts []ACL) {
	var patterns []ACL
	opened := map[string]bool{}
	for _, a := range list {
		if a.Denies() && !f.Match(a) {
			patterns = append(patterns, a)
			continue
		}
		if part, has := readingPart[a.Operation]; has && !f.Match(a) {
			a.Operation = part
		}
		if _, possible := f.rename(a); !possible || !f.Match(a) {
			continue
		}
		parts = append(parts, a)
		if !a.Denies() {
			opened[a.Resource] = true
		}
	}
	index := IndexACLs(patterns)
	for topic := range opened {
		for _, a := range index.Of(topic) {
			a.Resource, a.PatternType = topic, aclLiteral
			parts = append(parts, a)
		}
	}
	return parts
}
