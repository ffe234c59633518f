package rest

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// meansAll refuses a request that lacks the field which limits it, and that has an unknown text or list instead. That is probably the same field
// under another name, and the request would act on everything. rq is the struct of its body.
func (c *call) meansAll(field string, missing bool, rq any) error {
	var sent map[string]any
	if !missing || json.Unmarshal(c.rawBody, &sent) != nil {
		return nil //nolint:nilerr // a request without a body has no misspelled field
	}
	for known := range reflect.TypeOf(rq).Fields() {
		name, _, _ := strings.Cut(known.Tag.Get("json"), ",")
		maps.DeleteFunc(sent, func(key string, _ any) bool { return strings.EqualFold(key, name) }) // as package json matches them
	}
	for _, name := range slices.Sorted(maps.Keys(sent)) {
		switch sent[name].(type) {
		case string, []any:
			return badRequest("The field '%.100s' is unknown, and without '%s' the request would act on everything. Use '%s', or remove the field.",
				name, field, field)
		}
	}
	return nil
}
