package rest

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// meansAll refuses a request that lacks the field which limits it, and that has an unknown text, list or object instead. That is probably the same field
// under another name, and the request would act on everything. rq is the struct of its body.
func (c *call) meansAll(field string, missing bool, rq any) error {
	var body map[string]any
	_ = json.Unmarshal(c.rawBody, &body) // a request without a body has no fields
	for _, name := range c.unknownFields(rq) {
		switch body[name].(type) {
		case string, []any, map[string]any:
			if missing {
				return badRequest("The field '%.100s' is unknown, and without '%s' the request would act on everything. Use '%s', or remove the field.",
					name, field, field)
			}
		}
	}
	return nil
}

// unknownField returns the first field of the body that its struct lacks, or "".
func (c *call) unknownField(rq any) string { return append(c.unknownFields(rq), "")[0] }

func (c *call) unknownFields(rq any) []string {
	names := c.fields()
	for known := range reflect.TypeOf(rq).Fields() {
		name, _, _ := strings.Cut(known.Tag.Get("json"), ",")
		names = slices.DeleteFunc(names, func(key string) bool { return strings.EqualFold(key, name) }) // as package json matches them
	}
	return names
}

// sent reports whether the body has one of some fields, even as null.
func (c *call) sent(names ...string) bool {
	return slices.ContainsFunc(c.fields(), func(key string) bool { return slices.Contains(names, strings.ToLower(key)) })
}

func (c *call) fields() []string {
	var body map[string]json.RawMessage
	_ = json.Unmarshal(c.rawBody, &body) // a request without a body has no fields
	return slices.Sorted(maps.Keys(body))
}
