package switching

// A move whose source has died, or whose topics return.
var (
	DownInMove = kind("SOURCE_DOWN", "{{.Silence}}. If the applications can wait, the move continues when it answers. Otherwise, make the topics "+
		"writable on the target, without the records that only the source has: {{.Use `FAIL_OVER`}}.")
	HasFailedOverToTarget = kind("", "{{.N}} of {{.Count `topic`}} {{if or (eq .N 1) (eq (len .Names) 1)}}is{{else}}are{{end}} live on {{.Destination}}.")
	LacksOffsets          = kind("", "The target lacks {{.Text}}.")
	StartsOnTarget        = kind("", "Start the applications on the target, and keep this link.")
	TargetIsSilent        = kind("TARGET_DOWN", "The target{{.TargetLabel}} does not answer, and these topics are live there: {{.List}}. A failback needs "+
		"the target. If that is lost for good, the source can take the topics as it has them, without the records that they have got on the target. "+
		"{{if .Yes}}For that, {{.Use `CANCEL`}}. Then{{else}}For that,{{end}} lift any fence of the source: {{.Use `UNFENCE`}}.")
	MayLackRecords = kind("RECORDS_MAY_BE_MISSING", "The target can lack the last records of these topics, because they became writable without a promotion: "+
		"{{.List}}. Hawser counts them when it can read the source. If that is gone for good, {{.Use `ACKNOWLEDGE` `RECORDS_MAY_BE_MISSING`}}.")
	FenceBeforeRepair = kind("", "The source is back, and accepts writes to topics that have failed over: {{.List}}. Fence them before the repair. "+
		"That needs a login that may change ACLs there. If you have none, stop their producers yourself, and {{.Use `REPAIR`}}.")
	MayReturn = kind("", "These topics have failed over: {{.List}}. They can stay on the target, or return. To return all moved topics to the source, "+
		"see the plan with '{{if .Yes}}{{.Run `failback` `--dry-run`}}{{else}}{{.Run `failback` `--admin-config` `FILE` `--dry-run`}}{{end}}'.")
	HaveReturned = kind("", "Back on the source: {{.List}}. Start their applications with {{.SourceAddress}}.{{if not .Yes}} To move them to the "+
		"target again instead, {{.UsePromotion}}.{{end}}")

	ReturnIsPrepared = kind("", "Prepared to return to the source: {{.List}}. Stop their applications on the target, and repeat the failback without "+
		"--prepare. To keep them on the target, use --cancel.")
	ReturnIsStranded = kind("RETURN_PROBLEM", "The source may have become writable in a failback, so the target refuses writes to these topics: "+
		"{{.List}}. Hawser continues when it can, and cannot fail them over until then. If the source is lost, make the target writable with "+
		"'{{.AbandonReturns}}'. The target then lacks what the source has got since the failback, and gets no gap. So a reader that stores its own "+
		"offsets, such as Flink or Spark, can skip new records.")
	ReturnIsAbandoned = kind("RETURN_PROBLEM", "You have given up the source during the failback of these topics, so they stay on the target: {{.List}}. "+
		"The target can lack records that the source has got since. Keep producers away from the source, which may accept writes when it is back.")
	ReturnWaits     = kind("", "The failback waits. {{.Text}}")
	ReturnIsHeldUp  = kind("RETURN_PROBLEM", "The failback is held up. {{.Text}}")
	ReturnHasFailed = kind("RETURN_PROBLEM", "Hawser has canceled a failback, and its topics stay on the target. Repeat it, or add --cancel to end this "+
		"warning. {{.Text}}")
)
