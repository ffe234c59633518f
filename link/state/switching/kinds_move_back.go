package switching

// A move whose source has died, or whose topics return.
var (
	MayFailOverToTarget = kind("", "If the applications cannot wait for the source, a failover opens the topics on the target, without the records that "+
		"only the source has. Its gap must be more offsets than a partition can lack. See the plan with '{{.PlanFailoverToTarget}}'.")
	MayLackRecords = kind("RECORDS_MAY_BE_MISSING", "The target can lack the last records of these topics, because they have opened without a promotion: "+
		"{{.List}}. Hawser counts them when it can read the source. If that is gone for good, {{.Use `ACKNOWLEDGE` `RECORDS_MAY_BE_MISSING`}}.")
	FenceBeforeRepair = kind("", "The source is back, and accepts writes to topics that have failed over: {{.List}}. Fence them before the repair. If hawser "+
		"may not change ACLs there, stop their producers yourself, and {{.Use `REPAIR`}}.")
	MayReturn = kind("", "These topics have failed over, and can stay on the target: {{.List}}. To return all moved topics to the source instead, keep any "+
		"fence, and see the plan with '{{.Run `failback` `--dry-run`}}'.")

	ReturnIsPrepared = kind("", "Prepared to return to the source: {{.List}}. Stop their applications on the target, and repeat the failback without "+
		"--prepare. To keep them on the target, use --cancel.")
	ReturnWaits     = kind("", "The failback waits. {{.Text}}")
	ReturnIsHeldUp  = kind("RETURN_PROBLEM", "The failback is held up. {{.Text}}")
	ReturnHasFailed = kind("RETURN_PROBLEM", "Hawser has canceled a failback, and its topics stay on the target. Repeat it, or add --cancel to end this "+
		"warning. {{.Text}}")
)
