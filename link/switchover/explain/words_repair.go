package explain

import sw "github.com/hawserio/hawser/link/state/switching"

// What the live cluster still lacks.
var repairWords = map[sw.Kind]words{
	sw.Unrepaired: {"RECORDS_STRANDED", "Groups have not got the records of {{.List}} that only one cluster had after an outage. " +
		"'{{.Run `repair`}}' delivers them, and '{{.Run `follow`}}' gives them up."},
	sw.HeldBack: {"RECORDS_HELD_BACK", "A repair has held back {{.Number `record`}} of {{.List}}, which could replace newer values or double " +
		"exactly-once results. They are in {{.Some .Damage.Quarantines}}."},
}
