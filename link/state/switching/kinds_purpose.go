package switching

// The status of a link by its purpose.
var (
	IsPartlyProtected = kind("", "The source{{.SourceLabel}} is live. This cluster{{.HereLabel}} mirrors {{.Number `topic`}}, but is no complete standby.")
	LacksProtection   = kind("NO_PROTECTION", "The standby lacks {{.All}}. To add that, {{.Use `PROTECT`}}.")
	IsMirroring       = kind("", "This cluster{{.HereLabel}} mirrors {{.Count `topic`}} of the source{{.SourceLabel}}{{if .Span}}, with an RPO of "+
		"{{.Duration}}{{end}}.")
	HasNoPurpose = kind("NO_PURPOSE", "The link is no standby. It lacks {{.All}}. To make it one, {{.Use `PROTECT`}}. "+
		"If it is for something else, set --purpose migration or --purpose sharing.")
	HaveStopped    = kind("", "No longer mirrored, and writable on this cluster: {{.List}}.")
	TopicsReturn   = kind("", "Failing back to the source: {{.List}}.")
	TopicsPrepared = kind("", "Prepared to fail back to the source: {{.List}}. To finish that for one of them, run '{{.OnMirror `failback`}}'. To keep "+
		"it on this cluster, add --cancel.")
	FirstCopy          = kind("", "Not caught up yet: {{.List}}.")
	DownWhileMirroring = kind("SOURCE_DOWN", "{{.Silence}}. Mirror topics stay readable, and continue when it answers.")

	IsSharing    = kind("", "This cluster{{.HereLabel}} mirrors {{.Count `topic`}} of the source{{.SourceLabel}}.")
	GetsBytes    = kind("", "The throughput is {{.Size}}/s.")
	LagsBy       = kind("", "The lag is {{.Number `record`}}.")
	ChooseTopics = kind("", "{{if .Yes}}Choose topics with '{{.CreateMirror}}'{{else}}The link mirrors each topic of the "+
		"source that matches its filters, when it finds one{{end}}.")

	IsMigrating = kind("", "{{.N}} of {{.Count `topic`}} {{if or (eq .N 1) (eq (len .Names) 1)}}has{{else}}have{{end}} moved from the source{{.SourceLabel}}"+
		"{{if not .OmitsDestination}} to {{.Destination}}{{end}}.")
	CanMove = kind("", "Can move now: {{.List}}. Make sure that their producers have stopped, also services that read other topics. After the "+
		"promotion, start them with {{.HereAddress}}.")
	StopsApplications = kind("", "To move a topic that is in use, stop its groups and then its producers. A service that reads and writes moves together "+
		"with the topics that it writes.")
	HasOldFacts   = kind("", "What hawser knows of the source is up to {{.Millis}} old. An application may have run there since.")
	StopsRegistry = kind("", "Stop the schema registry before you promote {{.List}}, because schemas that it registers later stay on the source. Then "+
		"start it with {{.HereAddress}}.")
	GroupsOnSource = kind("", "Groups that still read on the source: {{.List}}. Their topics have moved, so they get no new records there.")
	OffsetsArrived = kind("", "Stopped groups whose offsets are copied: {{.List}}. If a group's service also writes, first promote those topics. Then start the group with "+
		"{{.HereAddress}}.")
	RefusesWrites = kind("WRITES_REFUSED", "Producers on this cluster were refused in the last minute, because these topics are still mirror topics: "+
		"{{.List}}. A service that only logs such errors loses its results. Stop it until the topics are promoted{{if .HasTarget}}, and then start it "+
		"with {{.HereAddress}}{{end}}.")
	NotMirroredYet = kind("", "Only on the source: {{.List}}.{{if .Yes}} Mirror one with '{{.CreateMirror}}'. If you leave it "+
		"on the source, run '{{.Run `check` `--acknowledge` `TOPIC_NOT_MIRRORED:TOPIC`}}'.{{end}}")
	LiveOnTarget = kind("", "A complete push has made these topics writable on the target of link '{{.Text}}': {{.List}}. If no client "+
		"uses them there, run '{{.OnPush `delete`}}'.")
	RecordsNotPushed = kind("RECORDS_NOT_PUSHED", "The target of link '{{.Text}}' lacks records that these topics have got since their push was "+
		"complete: {{.List}}. To send them, run '{{.OnPush `create`}}', and complete that push. To leave them on this cluster, run '{{.OnPush `delete`}}'.")
	TopicsNotPushed = kind("TOPICS_NOT_PUSHED", "Other topics have moved on to the target of link '{{.Text}}', but these have no complete push: "+
		"{{.List}}. Run '{{.OnPush `create`}}', and complete that push. If you keep them on this cluster, delete the complete pushes.")
	StrandedAfterMove = kind("RECORDS_STRANDED", "Only the source has up to {{.Number `record`}} of {{.List}}, which moved "+
		"{{if .HasTarget}}to the target{{else}}to this cluster{{end}}. "+
		"{{if .Yes}}If producers still write there, move them.{{else}}Move those producers too.{{end}} A repair then appends the records to the moved topic.")
	StrandedOutside = kind("RECORDS_STRANDED", "{{.Text}}")
	GroupsInUse     = kind("", "The names of these groups are in use on the target, so they get no offsets there: {{.List}}. Stop their members there. If "+
		"another application or kind of group has the name, rename one of them.")
	GroupsKeepOwn = kind("", "Groups that were used on the target, and no longer get the offsets of the source: {{.List}}. If one was only tried "+
		"out there, see '{{.Run `check`}}'.")
	GroupsStale = kind("TARGET_WARNING", "The target keeps offsets that the source no longer has, of these groups: {{.List}}. If one was deleted in "+
		"order to start again, see '{{.Run `check`}}'.")
	TargetFails = kind("TARGET_DOWN", "The link cannot use the target{{.TargetLabel}}: {{.Sentence}} {{if .Yes}}Promoted topics become writable when it can. If it is "+
		"gone for good, run '{{.Run `update` `--remove` `target.link`}}', and fail them over to this cluster.{{else}}The move continues when it can.{{end}}")
	StopsOnTarget = kind("TARGET_PROBLEM", "{{.Text}}")
	StrandedHere  = kind("RECORDS_STRANDED", "The target may lack records that the source had when these topics became writable on the target: {{.List}}. These are "+
		"up to {{.Number `record`}}. '{{.Run `repair`}}' delivers those that no earlier repair has. If nobody needs them, acknowledge "+
		"RECORDS_STRANDED for the topic.")
	LeftOnTarget = kind("TARGET_INCOMPLETE", "The target keeps a locked copy of these failed topics: {{.List}}. {{.Text}} To make one writable there as it is, run "+
		"'{{.OnMirror `failover`}}'. To delete it there, run '{{.OnTarget `delete`}}', and then delete the mirror topic. If you have created "+
		"the topic on the target, you must delete it there yourself.")
	DiffersOnTarget    = kind("TARGET_WARNING", "{{.Text}}")
	QuotasFailOnTarget = kind("TARGET_WARNING", "The client quotas cannot be copied to the target: {{.Sentence}}")
	CopiesToTarget     = kind("", "The target has not caught up yet with {{.Count `topic`}}.{{if gt .N 0}} It lacks {{.Number `offset`}}.{{end}}"+
		"{{if .Span}} At the measured rates, the rest takes about {{.Duration}}.{{end}}")
	MayLetGo = kind("", "To get room, let go of the topics that have moved: {{.List}}. Take them out of the list of '{{.Run `update` `--auto-mirror`}}', "+
		"and delete their copies with 'hawser topic delete'. The target keeps them, but the link no longer notices their forgotten producers.")
	OpensNowhere = kind("TARGET_REMOVED", "These topics have stopped for a target that the link no longer has: {{.List}}. To make one writable on this cluster, run "+
		"'{{.OnMirror `failover`}}'. Otherwise, set target.link again.")
	SplitByTarget = kind("TARGET_REMOVED", "These topics have moved to a target that the link no longer has: {{.List}}. The others would now become writable on "+
		"this cluster. To go on with the move, set target.link again.")
	OpenedBeforeTarget = kind("TOPICS_NOT_PUSHED", "These topics had moved to this cluster before the link got its target: {{.List}}. To send one there, "+
		"run '{{.OnTarget `create`}}'. Then stop its producers, and run '{{.OnTarget `complete`}}'.")
	KeepsForRepair = kind("", "Keep the link until you have decided about the records that wait for a repair. Deleting it gives them up.")
	AddressInUse   = kind("", "Keep the link while applications start with its bootstrap address. When all have {{.HereAddress}}, "+
		"{{.Remove `client.bootstrap.listener`}}.")
	DownAfterMove = kind("SOURCE_DOWN", "The link cannot read the source, so it is unknown whether that has got more records. If it is gone for good, "+
		"delete the link. Otherwise, a repair delivers such records when the source answers.")
	ComparesAfterMove   = kind("", "The link is checking that nothing is left on the source.")
	OtherNeedsLink      = kind("", "Keep the link while the other cluster mirrors topics of this one.")
	FenceBeforeDeletion = kind("", "A fence keeps producers away from the source. {{if .Yes}}To stay on the target, {{.Use `UNFENCE`}}, and then delete "+
		"the link. A failback lifts the fence by itself.{{else}}When all have moved, lift it, so that the link can be deleted.{{end}}")
	LinkIsDone = kind("", "Nothing is left to move, and the source keeps its data{{if .N}} and its fence{{end}}. The topics, groups and ACLs stay {{.Where}} when you delete the link."+
		"{{if .Yes}} To stay on the target, {{.Use `DELETE_LINK`}}.{{end}}"+
		"{{if .Names}} Groups with offsets but no members on the source: {{.List}}. A reader that assigns its own partitions is no member, so "+
		"make sure that they have moved.{{end}}")
)
