package schematest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// Entry is a version of a subject in a Server.
type Entry struct {
	Subject    string          `json:"subject"`
	Version    int             `json:"version"`
	ID         int             `json:"id"`
	Type       string          `json:"schemaType,omitempty"`
	Schema     string          `json:"schema"`
	References []Reference     `json:"references,omitempty"`
	RuleSet    json.RawMessage `json:"ruleSet,omitempty"`
	Metadata   json.RawMessage `json:"metadata,omitempty"`
	GUID       string          `json:"guid,omitempty"`
	Aliases    []string        `json:"aliases,omitempty"`
	Deleted    bool            `json:"-"`
}

// Reference is a version that a schema imports.
type Reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

// Quirks are ways in which real registries differ from Confluent's documentation.
type Quirks struct {
	IgnoresIDs bool // it accepts the mode IMPORT, and assigns its own IDs
	NoModes    bool
	NoListing  bool // it lacks /schemas and /contexts
	FixedModes bool // it shows modes, but cannot change them, as Karapace before its mode IMPORT
	// Karapace shows the registry's mode for a subject without one, has no READONLY, reads + in a path as a space, refuses a version that is
	// taken, and has no pages. Its /schemas has the deleted versions only without deleted=true. It refuses all settings but the level.
	Karapace bool
	NoRules  bool // it drops rules and answers 200, as Confluent's Community edition
	BareList bool // its /schemas has no subjects, versions and IDs, as that of Apicurio 3.2
	// AxonOps drops metadata, and shows a context only below /contexts/NAME.
	AxonOps bool
	// Reads and Writes limit the requests in a second, as in Confluent Cloud. 0 means no limit.
	Reads, Writes int
	// Token accepts a login other than UserInfo.
	Token func(*http.Request) bool
}

// Server is a mock of a writable schema registry. It has the modes, contexts, references, deletions and pages of Confluent's documented API, and
// refuses what that refuses. It does not parse schemas, so it checks neither their syntax nor their compatibility.
type Server struct {
	URL string

	mu       sync.Mutex
	quirks   Quirks
	subjects map[string][]*Entry // each sorted by version
	highest  map[string]int      // by context
	modes    map[string]string
	configs  map[string]map[string]any
	second   int64
	used     map[bool]int // in that second, by whether they read
	hook     func(*http.Request) int
	requests int
	writes   []string
}

const level = "compatibilityLevel"

// refusal is the error_code of a response. Its first three digits are the HTTP status.
type refusal struct {
	Code    int    `json:"error_code"`
	Message string `json:"message"`
}

// NewServer returns a registry that nothing serves yet. It requires the login UserInfo.
func NewServer(quirks Quirks) *Server {
	return &Server{quirks: quirks, subjects: map[string][]*Entry{}, highest: map[string]int{}, modes: map[string]string{"": "READWRITE"},
		configs: map[string]map[string]any{"": {level: "BACKWARD"}}}
}

// StartServer runs a registry until the test ends.
func StartServer(tb testing.TB, quirks Quirks) *Server {
	s := NewServer(quirks)
	server := httptest.NewServer(s.Handler())
	tb.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	s.URL = server.URL
	return s
}

// Handler answers its requests.
func (s *Server) Handler() http.Handler {
	routes := map[string]func(*http.Request) any{
		"GET /schemas/ids/{id}": s.byID, "GET /subjects": s.listSubjects, "POST /subjects/{subject}": s.lookUp,
		"DELETE /subjects/{subject}": s.delete, "GET /subjects/{subject}/versions": s.listVersions, "POST /subjects/{subject}/versions": s.register,
		"GET /subjects/{subject}/versions/{version}": s.version, "DELETE /subjects/{subject}/versions/{version}": s.delete,
		"/config": s.config, "/config/{subject}": s.config,
	}
	switch {
	case s.quirks.FixedModes:
		routes["GET /mode"], routes["GET /mode/{subject}"] = s.mode, s.mode
	case !s.quirks.NoModes:
		routes["/mode"], routes["/mode/{subject}"] = s.mode, s.mode
	}
	if !s.quirks.NoListing {
		routes["GET /schemas"], routes["GET /contexts"] = s.listSchemas, s.listContexts
	}
	if s.quirks.AxonOps {
		routes["GET /contexts/{context}/schemas"] = s.listSchemas
		routes["GET /contexts/{context}/schemas/ids/{id}"] = s.byID
	}
	mux := http.NewServeMux()
	for pattern, route := range routes {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, rq *http.Request) {
			w.Header().Set("Content-Type", "application/vnd.schemaregistry.v1+json")
			if s.quirks.Karapace && strings.Contains(rq.URL.EscapedPath(), "+") {
				rq.SetPathValue("subject", strings.ReplaceAll(rq.PathValue("subject"), "+", " "))
			}
			answer := s.answer(rq, route)
			if r, is := answer.(refusal); is {
				status, _ := strconv.Atoi(strconv.Itoa(r.Code)[:3])
				if status == http.StatusTooManyRequests {
					w.Header().Set("Retry-After", "1")
				}
				w.WriteHeader(status)
			}
			if err := json.NewEncoder(w).Encode(answer); err != nil {
				panic(http.ErrAbortHandler) // the client reports a short response
			}
		})
	}
	return mux
}

func (s *Server) answer(rq *http.Request, route func(*http.Request) any) any {
	s.mu.Lock()
	s.requests++
	hook := s.hook
	s.mu.Unlock()
	if hook != nil {
		if status := hook(rq); status != 0 {
			return refusal{status, http.StatusText(status)}
		}
	}
	if user, password, _ := rq.BasicAuth(); user+":"+password != UserInfo && (s.quirks.Token == nil || !s.quirks.Token(rq)) {
		return refusal{401, "Unauthorized"}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.overLimit(rq.Method == http.MethodGet) {
		return refusal{42901, "Too many requests."}
	}
	if rq.Method != http.MethodGet && rq.Pattern != "POST /subjects/{subject}" {
		s.writes = append(s.writes, rq.Method+" "+rq.URL.Path)
	}
	return route(rq)
}

func (s *Server) overLimit(reads bool) bool {
	if now := time.Now().Unix(); now != s.second {
		s.second = now
		s.used = map[bool]int{}
	}
	s.used[reads]++
	limit := s.quirks.Writes
	if reads {
		limit = s.quirks.Reads
	}
	return limit > 0 && s.used[reads] > limit
}

// Intercept calls hook before each request. It may block, and refuses the request with an HTTP status other than 0. nil removes it.
func (s *Server) Intercept(hook func(*http.Request) int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hook = hook
}

// Requests returns the number of requests since the last call, and those that were to change something.
func (s *Server) Requests() (all int, writes []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	all, writes, s.requests, s.writes = s.requests, s.writes, 0, nil
	return all, writes
}

// Put stores versions without any check.
func (s *Server) Put(entries ...Entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range entries {
		s.put(&e)
	}
}

// Entries returns all versions, sorted.
func (s *Server) Entries() []Entry {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.entries(func(*Entry) bool { return true })
}

// Modes returns the modes of subjects and contexts. That of the registry has the key "".
func (s *Server) Modes() map[string]string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.modes)
}

// Levels returns the compatibility levels, like Modes.
func (s *Server) Levels() map[string]string {
	s.mu.Lock()
	defer s.mu.Unlock()
	levels := map[string]string{}
	for subject, config := range s.configs {
		if text, is := config[level].(string); is {
			levels[subject] = text
		}
	}
	return levels
}

// Call sends a request with JSON as a client does, and returns the status and the body of the response.
func (s *Server) Call(method, path, body string) (int, string) {
	rq, w := httptest.NewRequest(method, path, strings.NewReader(body)), httptest.NewRecorder()
	user, password, _ := strings.Cut(UserInfo, ":")
	rq.SetBasicAuth(user, password)
	s.Handler().ServeHTTP(w, rq)
	return w.Code, strings.TrimSpace(w.Body.String())
}

func contextOf(subject string) string {
	if name, _, is := strings.Cut(strings.TrimPrefix(subject, ":"), ":"); is && strings.HasPrefix(subject, ":.") {
		return ":" + name + ":"
	}
	return ""
}

func flag(rq *http.Request, name string) bool {
	return strings.EqualFold(rq.URL.Query().Get(name), "true")
}

func (s *Server) put(e *Entry) {
	list := append(slices.DeleteFunc(s.subjects[e.Subject], func(old *Entry) bool { return old.Version == e.Version }), e)
	slices.SortFunc(list, func(a, b *Entry) int { return a.Version - b.Version })
	s.subjects[e.Subject], s.highest[contextOf(e.Subject)] = list, max(s.highest[contextOf(e.Subject)], e.ID)
}

func (s *Server) entries(test func(*Entry) bool) []Entry {
	list := []Entry{}
	for _, versions := range s.subjects {
		for _, e := range versions {
			if test(e) {
				list = append(list, *e)
			}
		}
	}
	slices.SortFunc(list, func(a, b Entry) int { return cmp.Or(cmp.Compare(a.Subject, b.Subject), a.Version-b.Version) })
	return list
}

// listed returns the versions that the parameters of a list select.
func (s *Server) listed(rq *http.Request) []Entry {
	prefix, deleted := rq.URL.Query().Get("subjectPrefix"), flag(rq, "deleted")
	if name := rq.PathValue("context"); name != "" {
		prefix = ":" + name + ":" + prefix
	} else if s.quirks.AxonOps && contextOf(prefix) != "" {
		return []Entry{}
	}
	return s.entries(func(e *Entry) bool {
		return (deleted || !e.Deleted) && contextOf(e.Subject) == contextOf(prefix) && strings.HasPrefix(e.Subject, prefix)
	})
}

func (s *Server) listSchemas(rq *http.Request) any {
	if s.quirks.Karapace {
		return s.entries(func(e *Entry) bool { return !e.Deleted || !flag(rq, "deleted") })
	}
	const pageMax = 1000
	offset, _ := strconv.Atoi(rq.URL.Query().Get("offset"))
	limit, _ := strconv.Atoi(rq.URL.Query().Get("limit"))
	list := s.listed(rq)
	list = list[min(offset, len(list)):]
	list = list[:min(len(list), cmp.Or(limit, pageMax), pageMax)]
	aliases := map[any][]string{}
	for name, config := range s.configs {
		aliases[config["alias"]] = append(aliases[config["alias"]], name)
	}
	for i, e := range list {
		switch {
		case s.quirks.BareList:
			list[i] = Entry{Type: e.Type, Schema: e.Schema, References: e.References}
		case s.quirks.AxonOps:
			list[i].Subject = strings.TrimPrefix(e.Subject, contextOf(e.Subject))
		case flag(rq, "aliases"):
			list[i].Aliases = aliases[e.Subject]
		}
	}
	return list
}

func (s *Server) listContexts(*http.Request) any {
	names := []string{"."}
	for prefix := range s.highest {
		if prefix != "" {
			names = append(names, strings.Trim(prefix, ":"))
		}
	}
	return names
}

func (s *Server) listSubjects(rq *http.Request) any {
	names := []string{}
	for _, e := range s.listed(rq) {
		names = append(names, e.Subject)
	}
	return slices.Compact(names)
}

// versions returns those of the request's subject.
func (s *Server) versions(rq *http.Request, deleted bool) []*Entry {
	list := slices.DeleteFunc(slices.Clone(s.subjects[rq.PathValue("subject")]), func(e *Entry) bool { return e.Deleted && !deleted })
	switch number := rq.PathValue("version"); number {
	case "":
		return list
	case "latest":
		return list[max(len(list)-1, 0):]
	default:
		return slices.DeleteFunc(list, func(e *Entry) bool { return strconv.Itoa(e.Version) != number })
	}
}

func (s *Server) listVersions(rq *http.Request) any {
	var numbers []int
	for _, e := range s.versions(rq, flag(rq, "deleted")) {
		numbers = append(numbers, e.Version)
	}
	if numbers == nil {
		return refusal{40401, "Subject not found."}
	}
	return numbers
}

func (s *Server) version(rq *http.Request) any {
	if list := s.versions(rq, flag(rq, "deleted")); len(list) > 0 {
		return *list[0]
	}
	return refusal{40402, "Version not found."}
}

func (s *Server) byID(rq *http.Request) any {
	id, _ := strconv.Atoi(rq.PathValue("id"))
	prefix := contextOf(rq.URL.Query().Get("subject"))
	if s.quirks.AxonOps {
		prefix = contextOf(":" + rq.PathValue("context") + ":")
	}
	if found := s.entries(func(e *Entry) bool { return e.ID == id && contextOf(e.Subject) == prefix }); len(found) > 0 {
		return map[string]any{"schema": found[0].Schema, "schemaType": cmp.Or(found[0].Type, "AVRO"), "references": append([]Reference{}, found[0].References...)}
	}
	return refusal{40403, "Schema not found."}
}

// same ignores comments, as registries do for Protobuf.
func same(a, b *Entry) bool {
	text := func(e *Entry) string {
		code, _, _ := strings.Cut(e.Schema, " // ")
		return code
	}
	return text(a) == text(b) && cmp.Or(a.Type, "AVRO") == cmp.Or(b.Type, "AVRO") &&
		(len(a.References)+len(b.References) == 0 || reflect.DeepEqual(a.References, b.References))
}

func (s *Server) lookUp(rq *http.Request) any {
	var asked Entry
	if json.NewDecoder(rq.Body).Decode(&asked) != nil {
		return refusal{400, "The body is not JSON."}
	}
	for _, e := range slices.Backward(s.versions(rq, flag(rq, "deleted"))) {
		if same(e, &asked) {
			return *e
		}
	}
	return refusal{40403, "Schema not found."}
}

func (s *Server) modeOf(subject string) string {
	return cmp.Or(s.modes[subject], s.modes[contextOf(subject)], "READWRITE")
}

func refersTo(user, e *Entry) bool {
	return slices.ContainsFunc(user.References, func(r Reference) bool {
		return r.Version == e.Version && (r.Subject == e.Subject && contextOf(r.Subject) != "" || contextOf(user.Subject)+r.Subject == e.Subject)
	})
}

func (s *Server) register(rq *http.Request) any {
	e := &Entry{}
	if json.NewDecoder(rq.Body).Decode(e) != nil || e.Schema == "" || e.GUID != "" || e.Aliases != nil {
		return refusal{42201, "Invalid schema."}
	}
	e.Subject = rq.PathValue("subject")
	if s.quirks.NoRules {
		e.RuleSet = nil
	}
	if s.quirks.AxonOps {
		e.Metadata = nil
	}
	switch mode := s.modeOf(e.Subject); {
	case s.quirks.IgnoresIDs:
		e.ID, e.Version = 0, 0
	case mode == "READONLY":
		return refusal{42205, "Subject " + e.Subject + " is in read-only mode."}
	case e.ID > 0 && mode != "IMPORT":
		return refusal{42205, "Subject " + e.Subject + " is not in import mode."}
	case e.ID <= 0 && mode != "READWRITE":
		return refusal{42205, "Subject " + e.Subject + " is not in read-write mode."}
	}
	if len(s.entries(func(old *Entry) bool { return !old.Deleted && refersTo(e, old) })) < len(e.References) {
		return refusal{42201, "Invalid schema: a reference was not found."}
	}
	asked := e.ID > 0
	for _, old := range s.entries(func(old *Entry) bool {
		return contextOf(old.Subject) == contextOf(e.Subject) && (!asked || old.ID == e.ID)
	}) {
		switch {
		case asked && !same(&old, e):
			return refusal{42205, fmt.Sprintf("Overwrite new schema with id %d is not permitted.", e.ID)}
		case !same(&old, e):
		case old.Subject == e.Subject && !old.Deleted:
			return map[string]int{"id": old.ID}
		default:
			e.ID = old.ID
		}
	}
	next := 1
	for _, old := range s.subjects[e.Subject] {
		if old.Version == e.Version && s.quirks.Karapace {
			return refusal{40901, "The version is already registered."}
		}
		if old.Version == e.Version { // one registry answers like this, and stores nothing
			return map[string]int{"id": old.ID}
		}
		next = old.Version + 1
	}
	e.ID, e.Version = cmp.Or(e.ID, s.highest[contextOf(e.Subject)]+1), cmp.Or(e.Version, next)
	s.put(e)
	return map[string]int{"id": e.ID}
}

func (s *Server) delete(rq *http.Request) any {
	subject, permanent := rq.PathValue("subject"), flag(rq, "permanent")
	list := s.versions(rq, permanent)
	switch {
	case s.modeOf(subject) == "READONLY":
		return refusal{42205, "Subject " + subject + " is in read-only mode."}
	case len(list) == 0:
		return refusal{40402, "Version not found."}
	}
	for _, e := range list {
		if permanent && !e.Deleted {
			return refusal{40407, "The version was not deleted first before being permanently deleted."}
		}
		if len(s.entries(func(user *Entry) bool { return !user.Deleted && refersTo(user, e) })) > 0 {
			return refusal{42206, "One or more references exist to the schema."}
		}
	}
	for _, e := range list {
		e.Deleted = true
	}
	s.subjects[subject] = slices.DeleteFunc(s.subjects[subject], func(e *Entry) bool { return permanent && slices.Contains(list, e) })
	if !s.quirks.Karapace && !slices.ContainsFunc(s.subjects[subject], func(e *Entry) bool { return !e.Deleted }) {
		delete(s.modes, subject)
		delete(s.configs, subject)
	}
	return len(list)
}

func (s *Server) mode(rq *http.Request) any {
	var body struct{ Mode string }
	subject := rq.PathValue("subject")
	if rq.Method == http.MethodPut {
		if json.NewDecoder(rq.Body).Decode(&body) != nil || !slices.Contains([]string{"IMPORT", "READONLY", "READWRITE"}, body.Mode) ||
			s.quirks.Karapace && body.Mode == "READONLY" {
			return refusal{42204, "Invalid mode."}
		}
		used := s.entries(func(e *Entry) bool { return !e.Deleted && (e.Subject == subject || contextOf(e.Subject) == subject) })
		if body.Mode == "IMPORT" && len(used) > 0 && !flag(rq, "force") {
			return refusal{42205, "Cannot import since found existing subjects."}
		}
	}
	if s.quirks.Karapace && rq.Method != http.MethodPut && s.modes[subject] == "" && len(s.subjects[subject]) > 0 {
		return map[string]string{"mode": s.modes[""]}
	}
	if rq.Method == http.MethodPut {
		s.modes[subject] = body.Mode
	}
	mode := s.modes[subject]
	if mode == "" {
		return refusal{40409, "The subject has no mode of its own."}
	}
	if rq.Method == http.MethodDelete && subject != "" {
		delete(s.modes, subject)
	}
	return map[string]string{"mode": mode}
}

func (s *Server) config(rq *http.Request) any {
	subject := rq.PathValue("subject")
	config := s.configs[subject]
	switch {
	case rq.Method != http.MethodGet && s.modeOf(subject) == "READONLY":
		return refusal{42205, "The subject is in read-only mode."}
	case rq.Method == http.MethodPut:
		return s.putConfig(rq)
	case config == nil:
		return refusal{40408, "The subject has no config of its own."}
	case rq.Method == http.MethodDelete && subject == "":
		s.configs[""] = map[string]any{level: "BACKWARD"}
	case rq.Method == http.MethodDelete:
		delete(s.configs, subject)
	}
	return config
}

// putConfig keeps the settings that the request lacks.
func (s *Server) putConfig(rq *http.Request) any {
	var body map[string]any
	if json.NewDecoder(rq.Body).Decode(&body) != nil {
		return refusal{400, "The body is not JSON."}
	}
	config := map[string]any{}
	maps.Copy(config, s.configs[rq.PathValue("subject")])
	for name, value := range body {
		switch {
		case name == "compatibility":
			if !slices.Contains([]string{"NONE", "BACKWARD", "FORWARD", "FULL"}, strings.TrimSuffix(fmt.Sprint(value), "_TRANSITIVE")) {
				return refusal{42203, "Invalid compatibility level."}
			}
			config[level] = value
		case s.quirks.Karapace:
			return refusal{422, "Unrecognized field: " + name}
		case !s.quirks.NoRules || !strings.HasSuffix(name, "RuleSet"):
			config[name] = value
		}
	}
	s.configs[rq.PathValue("subject")] = config
	return body
}
