package rest

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/internal/textfile"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest/api"
)

// linkNameMax is the longest link name, in characters.
const linkNameMax = 200

// anyLink selects all links in GET …/links/-/mirrors and …/links/-/pushes.
const anyLink = "-"

func escape(name string) string { return url.PathEscape(name) }

// checkPath rejects invalid names in the path.
func (c *call) checkPath() error {
	if id := c.r.PathValue("cluster_id"); id != "" && id != c.Cluster.ID() {
		return notFound("Cluster %s cannot be found. The id of this cluster is %s. Use this id, or the address of the other cluster.", id, c.Cluster.ID())
	}
	if name, ok := c.pathHas("link_name"); ok && !(name == anyLink && c.listsOfAnyLink()) {
		if err := cmp.Or(checkLinkName(name), c.Links.RefuseHidden(name)); err != nil {
			return err
		}
	}
	for _, key := range []string{"topic_name", "mirror_topic_name"} {
		if name, ok := c.pathHas(key); ok {
			if err := kafka.CheckTopicName(name); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkQuery rejects a query with a parameter that URL.Query would leave out. Without it, a command could delete more than was meant.
func (c *call) checkQuery() error {
	if _, err := url.ParseQuery(c.r.URL.RawQuery); err != nil {
		return badRequest("The query cannot be read: %v. Write ; as %%3B, and %% as %%25.", err)
	}
	return nil
}

// pathHas returns a path parameter, and whether the route has it.
func (c *call) pathHas(key string) (string, bool) {
	return c.r.PathValue(key), strings.Contains(c.r.Pattern, "{"+key+"}")
}

// listsOfAnyLink reports whether this is a request in which "-" selects all links.
func (c *call) listsOfAnyLink() bool {
	return (c.r.Pattern == c.prefix+atMirrors || c.r.Pattern == c.prefix+atPushes) && (c.r.Method == http.MethodGet || c.r.Method == http.MethodHead)
}

// checkLinkName checks the characters of a link name, so that it cannot be confused with other parts of a path.
func checkLinkName(name string) error {
	var why string
	switch {
	case name == "":
		why = "the name is empty"
	case name == "." || name == ".." || name == anyLink:
		why = fmt.Sprintf("'%s' has a special meaning in URL paths", name)
	case len(name) > linkNameMax:
		why = fmt.Sprintf("the name is longer than %d characters", linkNameMax)
	case strings.ContainsFunc(name, notInName):
		why = fmt.Sprintf("'%s' has characters other than ASCII letters, digits, '.', '_' and '-'", name)
	default:
		return nil
	}
	return badRequest("Invalid Cluster Link Name: %s. Use 1 to %d ASCII letters, digits, '.', '_' and '-'.", why, linkNameMax)
}

func notInName(c rune) bool {
	return !(c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '.' || c == '_' || c == '-')
}

// queryBool reads a boolean from the query. If it is missing, the result is otherwise.
func (c *call) queryBool(name string, otherwise bool) (bool, error) {
	values, ok := c.r.URL.Query()[name]
	if !ok {
		return otherwise, nil
	}
	switch strings.ToLower(values[0]) {
	case "true":
		return true, nil
	case "false":
		return false, nil
	}
	return false, badRequest("The query parameter %s must be true or false, not '%s'.", name, values[0])
}

// emptyBody says whether a request can have no body.
type emptyBody int

const (
	bodyRequired emptyBody = iota
	bodyOptional
)

// body decodes the JSON of the request into out. It ignores unknown fields, so that newer clients work. For a wrong type, the error
// names the field.
func (c *call) body(out any, empty emptyBody) error {
	if err := checkContentType(c.r); err != nil {
		return err
	}
	raw, err := c.wholeBody()
	if err != nil {
		return err
	}
	if len(strings.TrimSpace(string(raw))) == 0 {
		if empty == bodyOptional {
			return nil
		}
		return badRequest("The request has no body. Send a JSON object as described in /openapi.yaml.")
	}
	if raw, err = textfile.Text(raw); err != nil {
		return badRequest("The request body cannot be read: %v.", err)
	}
	c.rawBody = raw
	c.audited.note(raw)
	if err := json.Unmarshal(raw, out); err != nil {
		return badJSON(err)
	}
	return nil
}

// wholeBody returns the bytes of the body. It can be called several times.
func (c *call) wholeBody() ([]byte, error) {
	if c.sentBody != nil {
		return c.sentBody, nil
	}
	raw, err := c.readBody()
	if err != nil {
		if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
			return nil, err
		}
		return nil, badRequest("The request body is incomplete: %v. Send the whole body within %v.", err, bodyTime)
	}
	c.sentBody = raw
	return raw, nil
}

// bodyTime limits how long a body can take to arrive. It is a variable for tests.
var bodyTime = 30 * time.Second

// readBody reads the whole body within bodyTime. After that, it removes the deadline, because the server uses the same connection to
// notice that the client has gone. If the body is incomplete, the deadline stays, so that the server does not wait for the rest.
func (c *call) readBody() ([]byte, error) {
	connection := http.NewResponseController(c.w)
	timed := connection.SetReadDeadline(time.Now().Add(bodyTime))
	raw, err := io.ReadAll(c.r.Body)
	if err == nil && timed == nil {
		err = connection.SetReadDeadline(time.Time{})
	}
	return raw, err
}

// checkContentType rejects other types than JSON. Browsers send forms and plain text to other sites without a check, but not JSON.
func checkContentType(r *http.Request) error {
	text := r.Header.Get("Content-Type")
	if text == "" {
		return nil
	}
	media, _, err := mime.ParseMediaType(text)
	if err == nil && (media == "application/json" || strings.HasSuffix(media, "+json") && strings.HasPrefix(media, "application/")) {
		return nil
	}
	return &failure{status: 415, code: 415,
		text: fmt.Sprintf("HTTP 415 Unsupported Media Type: the body is '%s'. Send JSON with the header Content-Type: application/json.", text)}
}

func badJSON(err error) error {
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		field := strings.TrimPrefix(wrong.Field, "AlterMirrorsRequest.") // Go names the struct that another one embeds
		if field == "" {
			return badRequest("The request body is a JSON %s. It must be an object.", wrong.Value)
		}
		return badRequest("The field '%s' is a JSON %s. It must be %s.", field, wrong.Value, jsonName(wrong.Type.String()))
	}
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return badRequest("The request body is not JSON: %v at byte %d. Send one JSON object.", syntax, syntax.Offset)
	}
	return badRequest("The request body is not JSON: %v. Send one JSON object.", err)
}

// jsonName returns the JSON name of a Go type.
func jsonName(goType string) string {
	switch {
	case strings.HasPrefix(goType, "[]"):
		return "an array"
	case goType == "string" || goType == "*string":
		return "a string"
	case goType == "bool":
		return "true or false"
	case goType == "int32" || goType == "*int32":
		return "a whole number of 32 bits"
	case goType == "int64":
		return "a whole number of 64 bits"
	}
	return "an object"
}

// settings converts the configs of a request to a map. A null value means "not set", and setting a config twice is an error.
func settings(configs []api.ConfigData) (map[string]string, error) {
	set := map[string]string{}
	seen := map[string]bool{}
	for i, cfg := range configs {
		if cfg.Name == "" {
			return nil, badRequest(`The field 'configs[%d].name' is missing. Set the name of a config, such as "retention.ms".`, i)
		}
		if seen[cfg.Name] {
			return nil, badRequest("The config '%s' is set twice. Set it only once.", cfg.Name)
		}
		seen[cfg.Name] = true
		if cfg.Value != nil {
			set[cfg.Name] = *cfg.Value
		}
	}
	return set, nil
}

// changes converts the config changes of a request.
func changes(batch []api.AlterConfig) ([]ConfigChange, error) {
	if batch == nil {
		return nil, badRequest(`The field 'data' is missing. Set an array of {"name", "value", "operation"}.`)
	}
	var out []ConfigChange
	for i, change := range batch {
		if change.Name == "" {
			return nil, badRequest(`The field 'data[%d].name' is missing. Set the name of a config, such as "retention.ms".`, i)
		}
		if slices.ContainsFunc(out, func(c ConfigChange) bool { return c.Name == change.Name }) {
			return nil, badRequest("The config '%s' is set twice. Set it only once.", change.Name)
		}
		value, err := changeValue(i, change)
		if err != nil {
			return nil, err
		}
		out = append(out, ConfigChange{Name: change.Name, Value: value})
	}
	return out, nil
}

func changeValue(i int, change api.AlterConfig) (*string, error) {
	operation := api.OperationSet
	if change.Operation != nil {
		operation = *change.Operation
	}
	switch {
	case operation == api.OperationDelete:
		return nil, nil
	case operation != api.OperationSet:
		return nil, badRequest("The field 'data[%d].operation' is '%s'. It must be SET or DELETE.", i, operation)
	case change.Value == nil:
		return nil, badRequest("The field 'data[%d].value' is missing. To reset '%s' to its default, use the operation DELETE.", i, change.Name)
	}
	return change.Value, nil
}

// alterRequest reads the body and query of …/configs:alter.
func (c *call) alterRequest() (list []ConfigChange, validateOnly bool, err error) {
	var rq api.AlterConfigsRequest
	if err = c.body(&rq, bodyRequired); err != nil {
		return nil, false, err
	}
	if validateOnly, err = c.validateOnly(); err != nil {
		return nil, false, err
	}
	list, err = changes(rq.Data)
	return list, validateOnly, err
}

// list wraps resources in a list response. A nil slice becomes an empty array.
func list[T any](c *call, kind, self string, data []T) error {
	return listPart(c, kind, self, data, "")
}

// listPart is list for a list that may have only a part of its entries.
func listPart[T any](c *call, kind, self string, data []T, missing string) error {
	if data == nil {
		data = []T{}
	}
	return c.json(http.StatusOK, api.List[T]{Kind: kind, Metadata: api.ListMetadata{Self: self, Missing: missing}, Data: data})
}

// incomplete separates what a list does not have from other errors.
func incomplete(err error) (missing string, failed error) {
	if part, ok := errors.AsType[*Incomplete](err); ok {
		return part.Missing, nil
	}
	return "", err
}
