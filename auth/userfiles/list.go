package userfiles

import (
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/hawserio/hawser/rest/api"
)

// A list must name its fields. Lines such as NAME=PASSWORD would turn any properties file into users.

// nameFields are the titles of a user's name, the most specific first.
var nameFields = []string{"username", "user", "login", "name"}

const (
	// titleLines is how many lines can come before the header of a table.
	titleLines = 10
	// headerMax limits that header, in bytes.
	headerMax = 16 << 10
)

var withoutSeparators = strings.NewReplacer("_", "", "-", "", " ", "")

// findFields returns the places of the name and the password among some titles.
func findFields(titles []string) (name, password int, found bool) {
	plain := make([]string, len(titles))
	for i, title := range titles {
		plain[i] = withoutSeparators.Replace(strings.ToLower(strings.TrimSpace(title)))
	}
	for _, field := range nameFields {
		name, password = slices.Index(plain, field), slices.Index(plain, "password")
		if name >= 0 && password >= 0 {
			return name, password, true
		}
	}
	return 0, 0, false
}

var errEncoding = errors.New("it is not in UTF-8, so passwords would change. Save it as UTF-8")

// table reads CSV, if the text has such a header.
func (r *reader) table(text []byte) (is bool, _ error) {
	rest := text
	for skipped := range titleLines {
		line, below, _ := bytes.Cut(rest, []byte("\n"))
		for _, comma := range ",;\t|" {
			header, _ := newTable(line[:min(len(line), headerMax)], comma).Read() // a line that cannot be read is no header
			if name, password, found := findFields(header); found {
				table := newTable(below, comma)
				// A space after each separator belongs to no password if the header has it too.
				table.TrimLeadingSpace = comma != '\t' && strings.HasPrefix(header[len(header)-1], " ")
				if bytes.Count(below, []byte{byte(comma)}) > valuesMax {
					return true, errTooLarge
				}
				return true, r.rows(table, len(header), name, password, skipped+1)
			}
		}
		rest = below
	}
	return false, nil
}

func newTable(text []byte, comma rune) *csv.Reader {
	table := csv.NewReader(bytes.NewReader(text))
	table.Comma = comma
	table.FieldsPerRecord = -1
	return table
}

func (r *reader) rows(table *csv.Reader, columns, name, password, skipped int) error {
	for users := 0; ; {
		row, err := table.Read()
		var wrong *csv.ParseError
		switch {
		case errors.Is(err, io.EOF) && users == 0:
			return errors.New("it has a header, but no users")
		case errors.Is(err, io.EOF):
			return nil
		case errors.As(err, &wrong):
			return fmt.Errorf("line %d: %w. Put a field with quotes in quotes, and double those in it", skipped+wrong.Line, wrong.Err)
		case err != nil:
			return err
		case strings.TrimSpace(strings.Join(row, "")) == "":
			continue
		case len(row) != columns:
			err = fmt.Errorf("it has %d fields, and the header %d. Put a password with %q in quotes", len(row), columns, table.Comma)
		case strings.TrimSpace(row[password]) != row[password]:
			err = errors.New("the password begins or ends with a space. Remove that, or use JSON if it belongs to the password")
		default:
			err = r.addPassword(api.OriginList, strings.TrimSpace(row[name]), row[password])
		}
		if err != nil {
			line, _ := table.FieldPos(0)
			return fmt.Errorf("line %d: %w", skipped+line, err)
		}
		users++
	}
}

var errUnknownFormat = errors.New("its format is unknown. A list needs the fields user and password. JSON that maps names to passwords must be in " +
	"a file named *users*.json. 'hawser user import --help' has the other formats")

// pairsName matches the files that map names to passwords, as for Confluent's operator. Their content looks like any other JSON.
var pairsName = regexp.MustCompile(`(?i)users.*\.json$`)

func isPairs(file string, tops []*yaml.Node) bool {
	if len(tops) != 1 || !pairsName.MatchString(file) {
		return false
	}
	names, _ := fieldsOf(tops[0])
	_, _, hasPassword := findFields(append(names, "user"))
	return len(names) > 0 && 2*len(names) == len(tops[0].Content) && !hasPassword && !hasKey(tops[0], "username") && !hasKey(tops[0], secretString)
}

func (r *reader) pairs(top *yaml.Node) error {
	names, passwords := fieldsOf(top)
	for i, name := range names {
		if err := r.addPassword(api.OriginList, name, passwords[i]); err != nil {
			return err
		}
	}
	return nil
}

// secretString has the JSON of a user in the output of 'aws secretsmanager get-secret-value'.
const secretString = "SecretString"

// objects reads users, or lists of them. It takes each value as it is written, so that 0123 stays a text.
func (r *reader) objects(tops []*yaml.Node) (err error) {
	var users []*yaml.Node
	for _, top := range tops {
		if top.Kind == yaml.SequenceNode {
			users = append(users, top.Content...)
		} else {
			users = append(users, top)
		}
	}
	if len(users) == 0 {
		return errors.New("it has no users")
	}
	for i, user := range users {
		titles, values := fieldsOf(user)
		if at := slices.Index(titles, secretString); at >= 0 {
			if inner, _ := documents([]byte(values[at])); len(inner) == 1 { // otherwise, the fields are missing
				titles, values = fieldsOf(inner[0])
			}
		}
		name, password, found := findFields(titles)
		switch {
		case found:
			err = r.addPassword(api.OriginList, values[name], values[password])
		case i == 0 && !hasKey(user, "password"):
			return errUnknownFormat
		default:
			err = errors.New("the field user or password is missing")
		}
		if err != nil {
			return fmt.Errorf("line %d: %w", user.Line, err)
		}
	}
	return nil
}

func fieldsOf(node *yaml.Node) (titles, values []string) {
	for i := 0; node.Kind == yaml.MappingNode && i+1 < len(node.Content); i += 2 {
		value := node.Content[i+1]
		if value.Alias != nil {
			value = value.Alias
		}
		isReference := !strings.HasPrefix(value.Tag, "!!") // such as !Ref or !vault
		if value.Kind == yaml.ScalarNode && value.Tag != "!!null" && !isReference {
			titles, values = append(titles, node.Content[i].Value), append(values, value.Value)
		}
	}
	return titles, values
}
