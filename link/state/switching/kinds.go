package switching

// Kind says what a note is about. The files kinds_*.go define each kind, with its code and its sentence.
// The number of a kind changes from build to build, so it is never stored or sent.
type Kind int

// None is the kind of an empty note.
const None Kind = 0

type definition struct{ label, template string }

// definitions is indexed by Kind. It does not change after the package is initialized.
var definitions = []definition{None: {}}

func kind(label, template string) Kind {
	definitions = append(definitions, definition{label, template})
	return Kind(len(definitions) - 1)
}

// Kinds returns the number that follows the last kind.
func Kinds() Kind { return Kind(len(definitions)) }

// Label returns the code of an obstacle or a cause, such as SOURCE_DOWN, or the verb of a line in a plan.
func (k Kind) Label() string { return definitions[k].label }

// Template returns the sentence as a text/template. Package explain fills it in, and has the methods that it calls.
func (k Kind) Template() string { return definitions[k].template }
