package userfiles

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"

	"go.yaml.in/yaml/v3"
)

const (
	// valuesMax limits a file, because each value needs about 200 bytes. It is enough for a list of 100,000 users.
	valuesMax = 1 << 20
	// keysMax limits one map, because the YAML decoder compares each key with all others.
	keysMax  = 10_000
	depthMax = 100
)

var (
	errTooLarge = fmt.Errorf("it has more than about %d values, %d keys in a map, or %d levels. Split it", valuesMax, keysMax, depthMax)
	yamlLine    = regexp.MustCompile(`line \d+`)
)

// withoutValues keeps only the line of a decoder's error, which can quote a password.
func withoutValues(err error) error {
	return fmt.Errorf("its YAML or JSON is not as expected, near %s", cmp.Or(yamlLine.FindString(err.Error()), "its start"))
}

// documents returns the top values of YAML, JSON or JSON lines. The YAML decoder lacks some escapes of JSON.
func documents(text []byte) ([]*yaml.Node, error) {
	values := 0
	for separator, n := range map[string]int{",": 1, "[": 1, "- ": 1, "-\n": 1, "? ": 2, "?\n": 2, ":": 2} {
		values += n * bytes.Count(text, []byte(separator))
	}
	if values > valuesMax {
		return nil, errTooLarge
	}
	list, err := jsonDocuments(text)
	if err != nil {
		list, err = yamlDocuments(text)
	}
	left := 4 * textMax
	if slices.ContainsFunc(list, func(top *yaml.Node) bool { return !fits(top, 0, &left) }) {
		return nil, errTooLarge
	}
	return list, err
}

// fits subtracts the bytes of a value from left, with its aliases replaced.
func fits(node *yaml.Node, depth int, left *int) bool {
	node = cmp.Or(node.Alias, node)
	*left -= textMax/valuesMax + len(node.Value)
	if *left < 0 || depth > depthMax || node.Kind == yaml.MappingNode && len(node.Content) > 2*keysMax {
		return false
	}
	return !slices.ContainsFunc(node.Content, func(child *yaml.Node) bool { return !fits(child, depth+1, left) })
}

func yamlDocuments(text []byte) (list []*yaml.Node, _ error) {
	for decoder := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var one yaml.Node
		switch err := decoder.Decode(&one); {
		case errors.Is(err, io.EOF):
			return slices.DeleteFunc(list, func(top *yaml.Node) bool { return top.Tag == "!!null" }), nil
		case err != nil:
			return nil, withoutValues(err)
		}
		list = append(list, one.Content...)
	}
}

func jsonDocuments(text []byte) ([]*yaml.Node, error) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	open := []*yaml.Node{{}}
	line := 1
	for range 2 * valuesMax {
		from := decoder.InputOffset()
		token, err := decoder.Token()
		if errors.Is(err, io.EOF) && len(open) == 1 {
			return open[0].Content, nil
		}
		if err != nil {
			return nil, err
		}
		line += bytes.Count(text[from:decoder.InputOffset()], []byte("\n"))
		parent := open[len(open)-1]
		node := &yaml.Node{Kind: yaml.ScalarNode, Line: line}
		switch token {
		case json.Delim('}'), json.Delim(']'):
			open = open[:len(open)-1]
			continue
		case json.Delim('{'):
			node.Kind = yaml.MappingNode
			open = append(open, node)
		case json.Delim('['):
			node.Kind = yaml.SequenceNode
			open = append(open, node)
		case nil:
			node.Tag = "!!null"
		default:
			node.Tag = "!!str"
			node.Value = fmt.Sprint(token)
		}
		parent.Content = append(parent.Content, node)
	}
	return nil, errTooLarge
}

// hasKey reports whether a value is a map with this key.
func hasKey(node *yaml.Node, key string) bool {
	for i := 0; node.Kind == yaml.MappingNode && i < len(node.Content); i += 2 {
		if node.Content[i].Value == key {
			return true
		}
	}
	return false
}
