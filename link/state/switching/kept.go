package switching

import "github.com/hawserio/hawser/link/state/stored"

// KeptOnSource is about a move whose source has kept its unmirrored records through a failback.
var KeptOnSource = kind("RECORDS_KEPT", "Since a failover, only the source has up to {{.Number `record`}} of {{.List}} at their offsets. The target "+
	"has only the copies that a repair has delivered. This warning ends when the source's retention has deleted them.")

func (j *judging) keptOnSource() {
	note := Note{Kind: KeptOnSource}
	for _, t := range j.topics {
		if n := stored.KeptRecords(t.Rec.OnlyOnSource); n > 0 {
			note.N += n
			note.Names = append(note.Names, t.Name)
		}
	}
	if note.N > 0 {
		j.Warnings.add(note)
	}
}
