package merge

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
	"strings"
)

// Doubt is an ID that may mean different schemas in two registries.
type Doubt struct {
	From, To Version
	// Certain is false if only the texts differ. Registries format those differently, so only one of them can decide.
	Certain bool
}

// Doubts compares the schemas of the IDs that both registries have.
func Doubts(from, to Catalog) (list []Doubt) {
	for id, a := range from.ids {
		switch b, is := to.ids[id]; {
		case !is || IsReserved(a.Subject):
		case cmp.Or(a.Type, "AVRO") != cmp.Or(b.Type, "AVRO") || referencesDiffer(from, to, a, b):
			list = append(list, Doubt{a, b, true})
		case a.Text != b.Text && plain(a) != plain(b):
			list = append(list, Doubt{a, b, false})
		}
	}
	slices.SortFunc(list, func(a, b Doubt) int {
		return cmp.Or(cmp.Compare(a.From.ID, b.From.ID), cmp.Compare(a.From.Subject, b.From.Subject))
	})
	return list
}

// referencesDiffer compares the IDs of the references, because their version numbers can differ.
func referencesDiffer(from, to Catalog, a, b Version) bool {
	return len(a.References) != len(b.References) || slices.ContainsFunc(a.References, func(ra Reference) bool {
		i := slices.IndexFunc(b.References, func(rb Reference) bool { return rb.Name == ra.Name })
		if i < 0 {
			return true
		}
		x, knownX := from.at(a.target(ra))
		y, knownY := to.at(b.target(b.References[i]))
		return knownX && knownY && x.Schema() != y.Schema()
	})
}

// plain returns the text without its layout.
func plain(v Version) string {
	var tree any
	decoder := json.NewDecoder(bytes.NewReader([]byte(v.Text)))
	decoder.UseNumber()
	if v.Type != "PROTOBUF" && decoder.Decode(&tree) == nil {
		if sorted, err := json.Marshal(tree); err == nil {
			return string(sorted)
		}
	}
	return strings.Join(strings.Fields(v.Text), " ")
}
