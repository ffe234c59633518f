package explain

import (
	"github.com/hawserio/hawser/link/state/loss"
)

func (v view) Some(names []string) string { return List(names) }
func (v view) Records() string            { return loss.Records(v.Damage.Records) }
func (v view) Configs() string            { return loss.Configs(v.Damage.Configs) }
func (v view) Partitions() string         { return Count(v.Damage.Partitions, "partition") }

func (v view) ACLs() string {
	return Count(len(v.Damage.ACLs), "ACL") + " of " + List(v.Damage.Principals)
}

func (v view) SomeACLs() string {
	var list []string
	for _, a := range v.Damage.ACLs {
		list = append(list, a.String())
	}
	return List(list)
}

// Kept ends a sentence with the time for which this cluster keeps something.
func (v view) Kept() string {
	if v.Time.IsZero() {
		return "until you decide."
	}
	text := "until " + v.Date() + " at least."
	if len(v.Damage.Short) > 0 {
		text += " For lack of space, those of " + List(v.Damage.Short) + " go early."
	}
	if len(v.Damage.Waiting) > 0 {
		text += " Those of " + List(v.Damage.Waiting) + " stay until you decide."
	}
	return text
}

// OnlyTopic is empty if the note has several. A person must choose among them.
func (v view) OnlyTopic() string {
	if len(v.Names) != 1 {
		return ""
	}
	return v.Name()
}
