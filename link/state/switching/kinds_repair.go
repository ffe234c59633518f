package switching

// What the live cluster still lacks.
var (
	Unrepaired = kind("RECORDS_STRANDED", "Groups have not got the records of {{.List}} that only one cluster had after an outage. "+
		"To deliver what they lack, {{.Use `REPAIR`}}. To give those records up, {{.Use `FOLLOW_TOPICS` .OnlyTopic}}.")
	Disputed = kind("NAME_HAS_NEW_READERS", "A repair has left out {{.List}}, because the name of the deleted topic has new readers. To give them its "+
		"records, {{.Use `REPAIR_TOPICS` .Name}}. To delete the records, {{.Use `FOLLOW_TOPICS` .Name}}.")
	HeldBack = kind("RECORDS_HELD_BACK", "A repair has held back {{.Number `record`}} of {{.List}}, which could help one reader and harm another. "+
		"They wait for your choice in {{.Some .Damage.Quarantines}}.")

	LooksLikeFalseAlarm = kind("FALSE_ALARM", "No client has written or committed on this cluster since the failover, and the source is in use. The next "+
		"command undoes the failover. If your applications are about to move to this cluster, move them instead.")
	UndoesFailover = kind("", "This undoes the failover of {{.Count `topic`}}. No client has used them on this cluster.")
	ChecksUseAgain = kind("Close", "the topics, and make them writable again if a client has written or committed meanwhile")
	MirrorsAsItIs  = kind("Mirror", "{{.Count `topic`}} again as the source has them, and lift any fence there: {{.List}}")
	NoEmergency    = kind("NO_FALSE_ALARM", "Only an emergency failover from Kafka can be undone, before a failback has begun. To return the topics, "+
		"{{.Use `FAIL_BACK`}}.")
	SetsGoneAside = kind("Keep", "{{.Count `topic`}} that the source has deleted in quarantine, like any deleted topic: {{.List}}")
	AlarmWasReal  = kind("NO_FALSE_ALARM", "{{if .Yes}}The failover has returned to an earlier time{{else if .Names}}The source has lost records of {{.List}}"+
		"{{else}}The source has had a mass deletion or another loss{{end}}. So the failover is not undone. "+
		"'{{.Run `status`}}' shows the way back.")
	AlarmMovedOn = kind("CLIENTS_ARRIVED", "The push of some topics is complete, so clients may use them on its target. The failover is not undone. "+
		"'{{.Run `status`}}' names them.")
	ClientsWrote = kind("CLIENTS_ARRIVED", "Clients have written to, created, deleted or added partitions to {{.Count `topic`}} on this cluster since the "+
		"failover: {{.List}}. So it is not undone. '{{.Run `status`}}' shows the way back.")
	ClientsCommitted = kind("CLIENTS_ARRIVED", "Groups of the source have committed on this cluster since the failover: {{.List}}. So it is not undone. '{{.Run `status`}}' "+
		"shows the way back.")
	UseUnknown   = kind("CANNOT_COMPARE", "Hawser cannot tell whether clients have used this cluster: {{.Sentence}}")
	StillUndoing = kind("STILL_UNDOING", "The failover is being undone. To end that, {{.Use `CANCEL`}}.")
)
