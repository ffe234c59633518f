package rest

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/textfile"
	"github.com/hawserio/hawser/kafka/wire"
)

// What REST stores, Kafka's clients read later, so the limit on strings of Kafka's protocol also applies here.

var pathParameter = regexp.MustCompile(`\{(\w+)\}`)

// checkStrings refuses a command with a string above wire.StringMax. A value that an earlier version has stored can still be shown and deleted.
func (c *call) checkStrings(rt route) error {
	if rt.method == http.MethodGet || rt.method == http.MethodDelete || rt.path == atRecords {
		return nil
	}
	for _, found := range pathParameter.FindAllStringSubmatch(rt.path, -1) {
		if size := len(c.r.PathValue(found[1])); size > wire.StringMax {
			return tooLong("The path parameter "+found[1], size)
		}
	}
	if c.r.ContentLength >= 0 && c.r.ContentLength < wire.StringMax/3 { // decoding makes at most three bytes of one
		return nil
	}
	raw, err := c.wholeBody()
	if err != nil {
		return err
	}
	var body any
	if text, err := textfile.Text(raw); err == nil {
		_ = json.Unmarshal(text, &body) // the route reports a body that is not JSON
	}
	return c.checkJSON(body, "", c.r.PathValue("config_name"))
}

// checkJSON checks a part of a body, which is at field. name is the config or the field whose value it is.
func (c *call) checkJSON(part any, field, name string) error {
	switch part := part.(type) {
	case string:
		if len(part) > wire.StringMax && !c.mayBeLong(name) {
			return tooLong(fmt.Sprintf("The field '%.200s'", field), len(part))
		}
	case []any:
		for i, entry := range part {
			if err := c.checkJSON(entry, fmt.Sprintf("%.200s[%d]", field, i), name); err != nil {
				return err
			}
		}
	case map[string]any:
		if own, has := part["name"].(string); has {
			name = own
		}
		for _, key := range slices.Sorted(maps.Keys(part)) {
			if len(key) > wire.StringMax {
				return tooLong("The name of a field", len(key))
			}
			about := key
			if key == "value" {
				about = name
			}
			if err := c.checkJSON(part[key], strings.TrimPrefix(fmt.Sprintf("%.200s.%.200s", field, key), "."), about); err != nil {
				return err
			}
		}
	}
	return nil
}

// mayBeLong reports whether no Kafka client ever gets a value. That includes the configs of a link, whose lists of filters can be long.
func (c *call) mayBeLong(name string) bool {
	_, isOfLink := config.Link.Key(name)
	return wire.HoldsPEM(name) || name == "password" || isOfLink && strings.Contains(c.r.Pattern, "/links")
}

func tooLong(what string, size int) error {
	return badRequest("%s has %d bytes, but Kafka's clients cannot read a string of more than %d bytes. Use a shorter one.", what, size, wire.StringMax)
}
