package explain

import sw "github.com/hawserio/hawser/link/state/switching"

// What the live cluster still lacks.
var repairWords = map[sw.Kind]words{
	sw.Unrepaired: {"RECORDS_STRANDED", "Groups have not got the records of {{.List}} that only one cluster had after an outage. " +
		"'{{.Run `repair`}}' delivers them, and '{{.Run `follow`}}' gives them up."},
	sw.Disputed: {"NAME_HAS_NEW_READERS", "A repair has left out {{.List}}, because the name of the deleted topic has new readers. To give them its " +
		"records, run '{{.Run `repair` `--topics` .Name}}'. To delete the records, run '{{.Run `follow` `--topics` .Name}}'."},
	sw.HeldBack: {"RECORDS_HELD_BACK", "A repair has held back {{.Number `record`}} of {{.List}}, which could replace newer values or double " +
		"exactly-once results. They are in {{.Some .Damage.Quarantines}}."},
}
