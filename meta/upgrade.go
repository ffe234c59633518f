package meta

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Earlier releases have stored some facts in forms that today's code does not read. This file rewrites such records, as pure functions over
// their JSON. No other code needs to know those forms.
//
// The stored level does not say which forms exist, because a release could raise it and leave older records as they were. So each step
// recognizes its form by itself, and changes nothing in a record that it has already rewritten.

// object is a JSON object of a record. Numbers are json.Number, so that they keep all their digits.
type object = map[string]any

// step rewrites one old form.
type step struct {
	// mark is a text that each record with the form has. Other records are not decoded, so a start stays fast.
	mark string
	// places has the paths to the objects that can have the form, by the kind of record.
	places map[string][]string
	apply  func(all *rewrite, found object) error
}

// A deleted link, a deleted topic and a set-aside topic each keep a copy of the record that they had.
var (
	mirrorPlaces = map[string][]string{kindMirror: nil, kindHistory: {"mirror"}, kindDeletion: {"kept", "mirror"}, kindTopic: {"aside", "whole", "mirror"}}
	pushPlaces   = map[string][]string{kindPush: nil, kindHistory: {"push"}}
)

var steps = []step{
	{`"rescues"`, mirrorPlaces, setRescuesAside},
	{`"given_up"`, mirrorPlaces, dropGivenUp("halted")},
	{`"given_up"`, map[string][]string{kindTopic: {"aside"}}, dropGivenUp("tails")},
	{`"spared"`, mirrorPlaces, dropSparedGroups},
	{`"copied"`, pushPlaces, markDueCommits},
	{`"error_text"`, pushPlaces, dropStoredAdvice},
	{`"report"`, map[string][]string{kindConfigs: nil}, dropRetiredFindings},
}

// setRescuesAside is for level 4, which has listed the quarantine topics with lost log ends in the record of their mirror topic. Now each
// quarantine topic describes itself. Its readers need the permission that the mirror topic demands.
func setRescuesAside(all *rewrite, mirror object) error {
	rescues := objects(mirror["rescues"])
	delete(mirror, "rescues")
	original, err := all.record(recordKey{kindTopic, fmt.Sprint(mirror["topic"])})
	if err != nil || original == nil {
		return err
	}
	for _, rescue := range rescues {
		saved, err := all.topicNamed(fmt.Sprint(rescue["quarantine"]))
		if err != nil {
			return err
		}
		if saved == nil || saved["aside"] != nil {
			continue
		}
		acls, err := all.aclsOn(fmt.Sprint(original["name"]))
		if err != nil {
			return err
		}
		saved["aside"] = object{"link": mirror["link"], "name": original["name"], "original": mirror["topic"], "cause": CauseLostEnd,
			"at_ms": rescue["at_ms"], "loss": true, "tails": rescue["tails"], "acls": acls}
		if err := dropGivenUp("tails")(all, rescue); err != nil {
			return err
		}
	}
	return nil
}

// dropGivenUp removes a mark that level 4 has set on a lost log end which it did not save. The missing "saved" says the same.
func dropGivenUp(list string) func(*rewrite, object) error {
	return func(_ *rewrite, owner object) error {
		for _, tail := range objects(owner[list]) {
			delete(tail, "given_up")
		}
		return nil
	}
}

// dropSparedGroups removes the names that level 4 has stored for a message about a deletion that waits.
func dropSparedGroups(_ *rewrite, mirror object) error {
	delete(objectAt(mirror, "spared"), "groups")
	return nil
}

// markDueCommits is for level 7, which has stored copied offsets without "copied_to" and without the source's commit. Only the offset that a
// commit replaces has shown that the commit was on its way to the target.
func markDueCommits(_ *rewrite, push object) error {
	merge := objectAt(push, "merge")
	if merge["copied_to"] != nil {
		return nil
	}
	for _, partitions := range objectAt(merge, "copied") {
		for _, copied := range objects(partitions) {
			if copied["s"] == nil && copied["r"] != json.Number("-1") {
				copied["d"] = true
			}
		}
	}
	return nil
}

// dropStoredAdvice removes the advice that level 7 has stored with the error of a push. It could delete the only copy of records, so the status
// now adds its own advice, which depends on what is at stake.
func dropStoredAdvice(_ *rewrite, push object) error {
	if text, is := push["error_text"].(string); is {
		text = strings.TrimSuffix(text, " If you delete the topic on the target, hawser copies it again.")
		push["error_text"], _, _ = strings.Cut(text, " To delete the topic on the target and copy it again, run ")
	}
	return nil
}

// dropRetiredFindings removes findings that no longer hold from the stored check of a link. They would be shown while its source is down.
func dropRetiredFindings(_ *rewrite, configs object) error {
	text, _ := configs["report"].(string)
	report, err := decodeObject([]byte(text))
	if err != nil {
		return nil //nolint:nilerr // these are other configs, or the check ignores the report too
	}
	findings, retired := objects(report["Findings"]), []any{"SHARE_GROUP", "STREAMS_GROUP", "CONFIGS_NEED_UPGRADE", "CONFIG_WAITS"}
	kept := slices.DeleteFunc(slices.Clone(findings), func(f object) bool { return slices.Contains(retired, f["Code"]) })
	if len(kept) == len(findings) {
		return nil
	}
	report["Findings"] = kept
	encoded, err := json.Marshal(report)
	configs["report"] = string(encoded)
	return err
}

// upgrade returns the new values of the stored records that have an old form, by key.
func upgrade(stored map[string][]byte) (map[string][]byte, error) {
	all := &rewrite{stored: stored, decoded: map[string]object{}, before: map[string][]byte{}}
	for _, path := range slices.Sorted(maps.Keys(stored)) {
		if err := all.applySteps(path); err != nil {
			return nil, fmt.Errorf("upgrade %s: %w", path, err)
		}
	}
	changed := map[string][]byte{}
	for path, record := range all.decoded {
		value, err := wrap(1, record)
		if err != nil {
			return nil, fmt.Errorf("upgrade %s: %w", path, err)
		}
		if !bytes.Equal(value, all.before[path]) {
			changed[path] = value
		}
	}
	return changed, nil
}

// upgraded returns all records in today's forms, for a reader that must not change the store.
func upgraded(stored map[string][]byte) (map[string][]byte, error) {
	changed, err := upgrade(stored)
	all := maps.Clone(stored)
	maps.Copy(all, changed)
	return all, err
}

// rewrite has the records during an upgrade.
type rewrite struct {
	stored  map[string][]byte
	decoded map[string]object // the records that a step has looked at, with its changes
	before  map[string][]byte // the same records, encoded again without the changes
}

func (all *rewrite) applySteps(path string) error {
	key, _ := parseKey(path) // the image reports a wrong key
	value := all.stored[path]
	for _, s := range steps {
		place, applies := s.places[key.kind]
		if !applies || !bytes.Contains(value, []byte(s.mark)) && !bytes.Contains(value, []byte(envelopeMid+packedHead)) {
			continue
		}
		record, err := all.record(key)
		if found := objectAt(record, place...); err == nil && found != nil {
			err = s.apply(all, found)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// record returns a record that a step may change, or nil if there is none.
func (all *rewrite) record(key recordKey) (object, error) {
	path := key.path()
	if all.decoded[path] != nil || all.stored[path] == nil {
		return all.decoded[path], nil
	}
	body, err := unwrap(all.stored[path], 1)
	if err != nil {
		return nil, err
	}
	record, err := decodeObject(body)
	if err == nil {
		all.decoded[path] = record
		all.before[path], err = wrap(1, record)
	}
	return record, err
}

func (all *rewrite) topicNamed(name string) (object, error) {
	value := all.stored[recordKey{kindTopicName, name}.path()]
	if value == nil {
		return nil, nil
	}
	id, err := unwrap(value, 1)
	if err != nil {
		return nil, err
	}
	return all.record(recordKey{kindTopic, strings.Trim(string(id), `"`)})
}

// aclsOn returns the ACLs that apply to a topic.
func (all *rewrite) aclsOn(topic string) (list []object, _ error) {
	for _, path := range slices.Sorted(maps.Keys(all.stored)) {
		key, _ := parseKey(path)
		if key.kind != kindACL {
			continue
		}
		acl, err := all.record(key)
		if err != nil {
			return nil, err
		}
		name := fmt.Sprint(acl["resource"])
		matches := name == topic || name == "*"
		if acl["pattern_type"] == "PREFIXED" {
			matches = strings.HasPrefix(topic, name)
		}
		if acl["resource_type"] == "TOPIC" && matches {
			list = append(list, acl)
		}
	}
	return list, nil
}

func decodeObject(text []byte) (decoded object, _ error) {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	err := d.Decode(&decoded)
	return decoded, err
}

// objectAt follows a path of field names. It returns nil if a field is missing.
func objectAt(o object, path ...string) object {
	for _, name := range path {
		o, _ = o[name].(object)
	}
	return o
}

// objects returns the objects of a JSON array.
func objects(array any) (list []object) {
	values, _ := array.([]any)
	for _, value := range values {
		if o, is := value.(object); is {
			list = append(list, o)
		}
	}
	return list
}
