package cli

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"

	"go.yaml.in/yaml/v3"
)

// The limits of an imported file, beside textfile.SizeMax. Real files are a hundred times smaller.
const (
	// importEntriesMax is checked before a parser runs, because each YAML value needs about 200 bytes.
	importEntriesMax = 100_000
	// importConfigsMax limits one map, because the YAML decoder compares each key with all others.
	importConfigsMax = 5_000
	importLinksMax   = 100
	// importListMax limits a list of clusters, topics or groups, in bytes.
	importListMax = 256 << 10
)

var errTooManyEntries = fmt.Errorf("the file has more than about %d lines or entries. Import only the part that describes MirrorMaker", importEntriesMax)

// checkEntries estimates the entries of properties, JSON or YAML from their separators.
func checkEntries(raw []byte) error {
	entries := 0
	for i, c := range raw {
		if c == ',' || c == '[' || c == '{' || (c == '-' || c == '?' || c == ':') && (i+1 == len(raw) || raw[i+1] <= ' ' || raw[i+1] > '~') {
			entries++
		}
	}
	if max(entries, bytes.Count(raw, []byte("\n")), bytes.Count(raw, []byte("\r"))) > importEntriesMax {
		return errTooManyEntries
	}
	return nil
}

// checkNode subtracts the values of YAML from left, with its aliases replaced. An alias can contain itself.
func checkNode(node *yaml.Node, left *int) error {
	node = cmp.Or(node.Alias, node)
	*left -= 1 + len(node.Value)/64
	switch {
	case *left < 0:
		return errTooManyEntries
	case node.Kind == yaml.MappingNode && len(node.Content) > 2*importConfigsMax:
		return fmt.Errorf("line %d: a map has %d keys, and can have %d", node.Line, len(node.Content)/2, importConfigsMax)
	}
	for _, child := range node.Content {
		if err := checkNode(child, left); err != nil {
			return err
		}
	}
	return nil
}

var listKey = regexp.MustCompile(`(?:^|\.)(?:clusters|transforms|regex|(?:topics|groups)(?:\.exclude|\.blacklist)?)$`)

func checkConfigs(set map[string]string) error {
	if len(set) > importConfigsMax {
		return fmt.Errorf("the file has %d configs, and can have %d. Split it", len(set), importConfigsMax)
	}
	for key, value := range set {
		if len(value) > importListMax && listKey.MatchString(key) {
			return fmt.Errorf("%s has %d bytes, and can have %d KiB. Use prefixes instead of single names", key, len(value), importListMax>>10)
		}
	}
	return nil
}

func checkCount(n int, what string) error {
	if n > importLinksMax {
		return fmt.Errorf("the file has more than %d %s. Split it", importLinksMax, what)
	}
	return nil
}
