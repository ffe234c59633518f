package explain

import (
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/link/state/obstacle"
	sw "github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/rest/api"
)

// remedy is what the operator of a whole link types: an option of the same command, or another command. LINK stands for the name of the link,
// NAMES and ARGUMENTS for those of the note, and TWICE for twice its time.
type remedy struct {
	typed    string
	sentence string // % stands for what is typed
}

var linkRemedies = map[obstacle.Remedy]remedy{
	obstacle.Wait:             {},
	obstacle.AnyRPO:           {"", "To accept that, leave out --max-rpo."},
	obstacle.PresentState:     {"", "To keep all mirrored records instead, repeat the command without --as-of."},
	obstacle.AcceptLoss:       {"--accept-loss", "To fail over at once, and leave unmirrored records on the source, add %."},
	obstacle.NoFence:          {"--no-fence", "To fail over without a fence, stop the producers, and add %."},
	obstacle.Leave:            {"--leave=NAMES", "To switch only the other topics, add %."},
	obstacle.LongerPause:      {"--max-pause=TWICE", "To allow more time, add %."},
	obstacle.TranslateOffsets: {"--translate-offsets=NAMES", "To append this cluster's records at other offsets, add %."},
	obstacle.Recreate: {"--recreate=NAMES", "To keep the offsets, add %, which DELETES the topics on the source and creates them again. It first " +
		"saves their own records in quarantine topics."},
	obstacle.AcceptDifference: {"--accept-difference", "To fail back nevertheless, add %."},
	obstacle.NoLock:           {"--no-lock", "To continue without a lock, stop the producers on the source, and add %."},
	obstacle.NoClients:        {"--no-lock", "If no client uses the topic on the source, add %."},
	obstacle.NamePrincipal:    {"--principal=User:NAME", "Name the user of the credentials with %."},
	obstacle.AdminLogin:       {"--admin-config=FILE", "Correct that on the source, or name other credentials with %."},
	obstacle.PasswordsSet:     {"--passwords-set", "Then add %."},
	obstacle.NewSinkUIDs: {"--new-sink-uids", "Or stop it with a savepoint now, add %, and start it on the source with a new uid for its sink and " +
		"--allowNonRestoredState."},
	obstacle.NewClusterID: {"--new-cluster-id=NAMES", "If the new cluster replaces the old one, add %."},

	obstacle.RunAgent:     {"hawser agent --link LINK --allow-writes", "To remove that limit, run '%' beside the source."},
	obstacle.Protect:      {"hawser link update LINK --protect", "To mirror all topics of the source, run '%'."},
	obstacle.ResumeLink:   {"hawser link update LINK --config cluster.link.paused=false", "To resume it, run '%'."},
	obstacle.ResumeTopics: {"hawser mirror resume ARGUMENTS", "To resume them, run '%'."},
	obstacle.NoSchemaSync: {"hawser link update LINK --config schema.sync.enable=false", "To fail back without them, run '%'."},
	obstacle.Follow:       {"hawser link follow LINK", "'%' would delete the last copy of what the source no longer has."},
	obstacle.Choose:       {"hawser link repair LINK --advised", "To see who lacks them, and to choose, run '%'."},
	obstacle.UndoFailover: {"hawser link failback LINK --false-alarm", "If your applications have stayed there, the next command undoes the failover."},
	obstacle.Fence:        {"hawser link fence LINK", "To try a fence with the stored credentials, run '%'."},
	// Its --accept-difference is for the parts of transactions that the failover has removed, and for deletions that the window has delayed.
	obstacle.MirrorAgain: {"hawser mirror failback --pattern '.*' --link=LINK --discard-writes --accept-difference --wait",
		"If your applications have stayed there, the next command keeps the source as it is, and mirrors it again."},
	obstacle.Repair:       {typed: "hawser link repair LINK --advised"},
	obstacle.FailOver:     {typed: "hawser link failover LINK"},
	obstacle.FailBack:     {typed: "hawser link failback LINK"},
	obstacle.Prepare:      {typed: "hawser link failback LINK --prepare"},
	obstacle.PlanFailback: {typed: "hawser link failback LINK --dry-run"},
	obstacle.Unfence:      {typed: "hawser link unfence LINK"},
	obstacle.Check:        {typed: "hawser link check LINK"},
	obstacle.Describe:     {typed: "hawser link describe LINK"},
	obstacle.ListMirrors:  {typed: "hawser mirror list --link LINK"},
	obstacle.MirrorAll:    {typed: "hawser link update LINK --auto-mirror='*'"},
	obstacle.DeleteLink:   {typed: "hawser link delete LINK"},
	obstacle.ListTasks:    {typed: "hawser link task list LINK"},
}

// LinkRemedies lists all that a plan or a status can offer.
func LinkRemedies() []obstacle.Remedy { return slices.Sorted(maps.Keys(linkRemedies)) }

// typedMax is how many names an option in a sentence lists. The JSON of an obstacle has all.
const typedMax = 50

// Typed returns the option or the command that applies a remedy to a note. It is empty if there is nothing to add.
func Typed(link string, r obstacle.Remedy, n sw.Note) string {
	names := n.Names
	if len(names) > typedMax || len(names) == 0 {
		names = []string{"TOPICS"}
	}
	twice := "TIME"
	if n.Span != nil {
		twice = (2 * *n.Span).String()
	}
	text := linkRemedies[r].typed
	if verb, flags, is := strings.Cut(text, " LINK"); is && strings.HasPrefix(verb, "hawser link") && strings.HasPrefix(link, "-") {
		return shellword.Command(verb, link, strings.Fields(flags)...)
	}
	return strings.NewReplacer("LINK", shellword.Quote(link), "NAMES", shellword.Quote(strings.Join(names, ",")), "ARGUMENTS", strings.Join(names, " "),
		"TWICE", twice).Replace(text)
}

func advice(link string, n sw.Note) string {
	var sentences []string
	for _, r := range n.Remedies {
		if text := linkRemedies[r].sentence; text != "" {
			sentences = append(sentences, strings.Replace(text, "%", Typed(link, r, n), 1))
		}
	}
	return strings.Join(sentences, " ")
}

// ForLink words the obstacle or the warning of one topic for 'link failback'.
func ForLink(link string, o obstacle.Obstacle) string {
	return Note(link, sw.Note{Kind: sw.Quoted, Text: o.Reason, Names: o.Topics, Remedies: sw.ForLink(o.Remedies)})
}

// nextFailback returns the command that gets past obstacles without deleting or losing anything more, if there is one. People paste it at night.
func nextFailback(link string, rq api.FailbackRequest, obstacles sw.Notes) string {
	helps := false
	for _, n := range obstacles {
		switch {
		case slices.Contains(n.Remedies, obstacle.UndoFailover):
			return Typed(link, obstacle.UndoFailover, n)
		case slices.Contains(n.Remedies, obstacle.MirrorAgain):
			return Typed(link, obstacle.MirrorAgain, n)
		case slices.Contains(n.Remedies, obstacle.TranslateOffsets):
			rq.TranslateOffsets = slices.Concat(rq.TranslateOffsets, n.Names)
			rq.Recreate = slices.DeleteFunc(slices.Clone(rq.Recreate), func(name string) bool { return slices.Contains(n.Names, name) })
		case slices.Contains(n.Remedies, obstacle.PasswordsSet):
			rq.PasswordsSet = true
		case slices.Contains(n.Remedies, obstacle.NewClusterID):
			rq.NewClusterID = n.Names[0]
		default:
			continue
		}
		helps = true
	}
	if !helps {
		return ""
	}
	command := shellword.Command("hawser link failback", link)
	flag := func(name string, on bool) {
		if on {
			command += " " + name
		}
	}
	option := func(name string, values ...string) {
		value := strings.Join(slices.Compact(slices.Sorted(slices.Values(values))), ",")
		flag(name+"="+shellword.Quote(value), value != "")
	}
	flag("--prepare", rq.Prepare)
	option("--new-cluster-id", rq.NewClusterID)
	option("--principal", rq.SourcePrincipal)
	flag("--passwords-set", rq.PasswordsSet)
	flag("--new-sink-uids", rq.NewSinkUIDs)
	flag("--no-lock", rq.NoLock)
	flag("--accept-difference", rq.AcceptDifference)
	option("--delete", rq.Delete...)
	option("--leave", rq.Leave...)
	option("--translate-offsets", rq.TranslateOffsets...)
	option("--recreate", rq.Recreate...)
	return command
}
