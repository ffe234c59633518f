package switching

// A source that stands by.
var (
	PurgesThere = kind("Purge", "the records of {{.Count `topic`}} on the source that are deleted on this cluster: {{.List}}. "+
		"Quarantine topics keep unmirrored ones")
	RepeatsPurgeThere = kind("Purge", "the records of {{.List}} on the source that you have purged on this cluster. The switch deletes their last "+
		"copy, and saves only unmirrored records. To get them back instead, add --accept-difference")
	IsReleased  = kind("", "The source{{.SourceLabel}} was released, and is live. This cluster{{.HereLabel}} refuses writes, and does not mirror it.")
	WasReleased = kind("SOURCE_RELEASED", "'hawser link release' has made the source live. Move all applications there. When this cluster mirrors it "+
		"again, {{.Do `REPAIR`}} gives it the records that it lacks.")
	TopicsReleased = kind("SOURCE_RELEASED", "'hawser link release' has made the source of {{.List}} live. Move their applications there. The status "+
		"has the command that mirrors them again. To make one writable on this cluster instead, {{.Use `FENCE_TOPICS` .Name}}.")
	StaleSinceRelease = kind("", "This cluster lacks all records that the source has got since the release of {{.List}}. It can lack "+
		"the last records of other topics.")
	MayHaveMoved = kind("SOURCE_RELEASED", "These were promoted before the outage, and refuse writes since the release: {{.List}}. If one has moved for good, "+
		"{{.Use `ACKNOWLEDGE` (print `SPLIT:` .Name)}}. To return it, {{.Use `RETURN_TOPICS` .Name}}.")
	ReleasedInDrain = kind("", "'hawser link release' has made the source live again.")
	StoresUndo      = kind("Create", "a topic hawser.undo.ID on the source{{if not .Yes}}, and ACLs that protect it{{end}}. 'hawser link release' needs "+
		"{{if .Yes}}it{{else}}them{{end}} if hawser is lost")
	StoresUndoLater  = kind("Create", "a topic hawser.undo.ID and its ACLs with that fence. 'hawser link release' needs them if hawser is lost")
	FencePassed      = kind("NOT_FENCED", "The source still gets records in {{.List}}. The fence does not stop super users, so stop those producers.")
	TakesOverAgain   = kind("", "This cluster is live again. It lacks the records that the source has got since its release.")
	FenceIneffective = kind("NOT_FENCED", "The source has the ACLs of the fence, but still allows hawser's logins to write. That is normal for "+
		"super users. Otherwise, the fence stops nobody, so keep producers away from the source.")
	WasUnfenced = kind("SOURCE_UNLOCKED", "The source lacks the fence, and may have become live while this cluster was away. Both clusters accept writes. If "+
		"the source is live, run '{{.Run `release`}}' with its address. Otherwise, {{.Use `FENCE`}}.")
	WasUnlocked = kind("SOURCE_UNLOCKED", "Someone has unlocked the source, so the copy has stopped. If the source is live, run '{{.Run `release`}}' "+
		"with its address. Otherwise, repeat {{.Do `PREPARE`}}.")
	StandbyAge    = kind("", "Its RPO is {{.Duration}}.")
	StandbyBehind = kind("STANDBY_BEHIND", "The groups of the source wait until it has all of their output. Its RPO is {{.Duration}}. Filling a gap, or "+
		"an open transaction, can be the reason.")
	NoUndo           = kind("NO_UNDO", "If this cluster is lost, 'hawser link release' may not unlock the source: {{.Sentence}}")
	KeysNotRepaired  = kind("KEYS_NOT_REPAIRED", "Until the switch, the source keeps the values of unmirrored records, and does not compact: {{.List}}.")
	UnmirroredExpire = kind("RECORDS_STRANDED", "From {{.Date}} on, the source can delete unmirrored records of {{.List}}. To keep them, "+
		"{{.Use `REPAIR`}}.")
	FailbackTakes   = kind("", "A failback would copy about {{.Size}}{{if .Span}}, which takes at least {{.Duration}}{{end}}.")
	FailbackTooSlow = kind("FAILBACK_TOO_SLOW", "A failback could not catch up with {{.List}}, unless the producers {{if .Yes}}commit less often"+
		"{{else}}slow down or use more partitions{{end}}.")
)
