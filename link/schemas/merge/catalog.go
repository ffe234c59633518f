// Package merge makes the decisions of schema sync: what one registry gets of another, which IDs it reserves, when the target accepts new
// schemas, and which records begin with a schema ID. It has no clock and no I/O. See ADR 50.
package merge

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Version is a version of a subject, with the JSON of a registry.
type Version struct {
	Subject    string      `json:"subject,omitempty"` // with its context
	Number     int         `json:"version,omitempty"`
	ID         int         `json:"id,omitempty"`
	Type       string      `json:"schemaType,omitempty"`
	Text       string      `json:"schema"`
	References []Reference `json:"references,omitempty"`
	// Metadata and RuleSet are passed on unread, because registries keep adding fields.
	Metadata json.RawMessage `json:"metadata,omitempty"`
	RuleSet  json.RawMessage `json:"ruleSet,omitempty"`
	Deleted  bool            `json:"-"` // softly

	// The registry assigns these. Aliases are other names of the subject.
	GUID    string   `json:"guid,omitempty"`
	Aliases []string `json:"aliases,omitempty"`
}

// Reference names a version that a schema imports.
type Reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

// Place is a version number of a subject.
type Place struct {
	Subject string
	Number  int
}

// ID is a schema ID. Each context counts its own.
type ID struct {
	Context string
	Number  int
}

// Place returns its subject and its number.
func (v Version) Place() Place { return Place{v.Subject, v.Number} }

// Schema returns its ID.
func (v Version) Schema() ID { return ID{ContextOf(v.Subject), v.ID} }

// String implements fmt.Stringer.
func (v Version) String() string {
	return fmt.Sprintf("'%.200s' version %d (ID %d)", v.Subject, v.Number, v.ID)
}

// target returns the place of one of its references. Without a context, that is in the context of v.
func (v Version) target(r Reference) Place {
	return Place{InContext(ContextOf(v.Subject), r.Subject), r.Version}
}

// InContext gives a subject this context, unless it names its own.
func InContext(context, subject string) string {
	if strings.HasPrefix(subject, ":.") {
		return strings.TrimPrefix(subject, ":.:")
	}
	return context + subject
}

// ContextOf returns the prefix of a subject that names its context, such as ":.test:". It is empty for the default context.
func ContextOf(subject string) string {
	if rest, is := strings.CutPrefix(subject, ":."); is {
		if name, _, is := strings.Cut(rest, ":"); is && name != "" {
			return ":." + name + ":"
		}
	}
	return ""
}

// Catalog is the content of a registry.
type Catalog struct {
	subjects map[string][]Version // each sorted by number
	ids      map[ID]Version
	highest  map[string]int
}

// NewCatalog indexes versions. No two of them may have one place.
func NewCatalog(versions []Version) Catalog {
	c := Catalog{subjects: map[string][]Version{}, ids: map[ID]Version{}, highest: map[string]int{"": 0}}
	sorted := slices.SortedFunc(slices.Values(versions), func(a, b Version) int {
		return cmp.Or(cmp.Compare(a.Subject, b.Subject), cmp.Compare(a.Number, b.Number))
	})
	for _, v := range sorted {
		id := v.Schema()
		c.subjects[v.Subject], c.ids[id], c.highest[id.Context] = append(c.subjects[v.Subject], v), v, max(c.highest[id.Context], v.ID)
	}
	return c
}

// Versions returns all versions, in no order.
func (c Catalog) Versions() []Version {
	return slices.Concat(slices.Collect(maps.Values(c.subjects))...)
}

// Highest returns the highest ID of each context. It always has the default context. Do not change it.
func (c Catalog) Highest() map[string]int { return c.highest }

// Subjects lists the subjects of users that are not deleted, sorted.
func (c Catalog) Subjects() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.subjects)), func(name string) bool {
		_, live := latest(c.subjects[name])
		return !live || IsReserved(name)
	})
}

// Aliases lists the other names of subjects, sorted.
func (c Catalog) Aliases() (names []string) {
	for subject, versions := range c.subjects {
		last, _ := latest(versions)
		for _, alias := range last.Aliases {
			names = append(names, InContext(ContextOf(subject), alias))
		}
	}
	slices.Sort(names)
	return names
}

// Uses reports whether users have schemas in a context.
func (c Catalog) Uses(context string) bool {
	for name := range c.subjects {
		if ContextOf(name) == context && !IsReserved(name) {
			return true
		}
	}
	return false
}

// HasReservation reports whether a link has ever reserved IDs in the registry.
func (c Catalog) HasReservation() bool {
	for name := range c.subjects {
		if IsReserved(name) {
			return true
		}
	}
	return false
}

// Has reports whether an ID has a schema.
func (c Catalog) Has(id ID) bool {
	_, is := c.ids[id]
	return is
}

func (c Catalog) at(p Place) (Version, bool) { return numbered(c.subjects[p.Subject], p.Number) }

func numbered(versions []Version, number int) (Version, bool) {
	if i, is := slices.BinarySearchFunc(versions, number, func(v Version, n int) int { return cmp.Compare(v.Number, n) }); is {
		return versions[i], true
	}
	return Version{}, false
}

// latest returns the last version that is not deleted.
func latest(versions []Version) (Version, bool) {
	for _, v := range slices.Backward(versions) {
		if !v.Deleted {
			return v, true
		}
	}
	return Version{}, false
}

// standing returns the version that counts for an ID in a subject. A schema that was deleted and registered again has several.
func standing(versions []Version, id int) (found Version, is bool) {
	for _, v := range versions {
		if v.ID == id && (!is || found.Deleted || !v.Deleted) {
			found, is = v, true
		}
	}
	return found, is
}
