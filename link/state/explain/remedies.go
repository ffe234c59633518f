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

// remedy is what the operator of a whole link types: an option of the same command, or a row of commands.
type remedy struct {
	option   string // NAMES stands for those of the note, and TWICE for twice its time
	sentence string // % stands for what is typed
}

var linkRemedies = map[obstacle.Remedy]remedy{
	obstacle.Wait:             {},
	obstacle.AnyRPO:           {"", "To accept that, leave out --max-rpo."},
	obstacle.PresentState:     {"", "To keep all mirrored records instead, repeat the command without --as-of."},
	obstacle.AcceptLoss:       {"--accept-loss", "To fail over at once, and leave unmirrored records on the source, add %."},
	obstacle.SwitchAtOnce:     {"--accept-loss", "To switch at once, and do without those records until a repair, add %."},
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

	obstacle.RunAgent:     {sentence: "To remove that limit, run '%' beside the source."},
	obstacle.Protect:      {sentence: "To mirror all topics of the source, run '%'."},
	obstacle.ResumeLink:   {sentence: "To resume it, run '%'."},
	obstacle.ResumeTopics: {sentence: "To resume them, run '%'."},
	obstacle.NoSchemaSync: {sentence: "To fail back without them, run '%'."},
	obstacle.Follow:       {sentence: "'%' lists what you can give up instead."},
	obstacle.Choose:       {sentence: "To see who lacks them, and to choose, run '%'."},
	obstacle.UndoFailover: {sentence: "If your applications have stayed there, the next command undoes the failover."},
	obstacle.Fence:        {sentence: "To try a fence with the stored credentials, run '%'."},
	obstacle.MirrorAgain:  {sentence: "If your applications have stayed there, the next command keeps the source as it is, and mirrors it again."},
	obstacle.Repair:       {},
	obstacle.FailOver:     {},
	obstacle.FailBack:     {},
	obstacle.Prepare:      {},
	obstacle.PlanFailback: {},
	obstacle.Unfence:      {},
	obstacle.Check:        {},
	obstacle.Describe:     {},
	obstacle.ListMirrors:  {},
	obstacle.MirrorAll:    {},
	obstacle.DeleteLink:   {},
	obstacle.ListTasks:    {},
}

// LinkRemedies lists all that a plan or a status can offer.
func LinkRemedies() []obstacle.Remedy { return slices.Sorted(maps.Keys(linkRemedies)) }

// typedMax is how many names an option in a sentence lists. The JSON of an obstacle has all.
const typedMax = 50

// Typed returns the option or the command that applies a remedy to a note. It is empty if there is nothing to add.
func Typed(link string, r obstacle.Remedy, n sw.Note) string {
	a, option := adviceFor(r, n), linkRemedies[r].option
	if option == "" {
		return Command(link, a)
	}
	twice := "TIME"
	if n.Span != nil {
		twice = (2 * *n.Span).String()
	}
	return strings.NewReplacer("NAMES", shellword.Quote(strings.Join(orPlaceholder(a.Names, "TOPICS"), ",")), "TWICE", twice).Replace(option)
}

func adviceFor(r obstacle.Remedy, n sw.Note) sw.Advice {
	if len(n.Names) > typedMax {
		return sw.Advice{Remedy: r}
	}
	return sw.Advice{Remedy: r, Names: n.Names}
}

// remedies returns their sentences. Names are filled in last, so that none is taken for a part of the sentence.
func (v view) remedies() string {
	var sentences []string
	for _, r := range v.Remedies {
		row := linkRemedies[r]
		if row.sentence == "" {
			continue
		}
		filling := strings.NewReplacer("%", Typed(v.link, r, v.Note))
		if row.option == "" {
			if title := v.titleOf(adviceFor(r, v.Note)); title != "" {
				filling = strings.NewReplacer("run '%'", "use "+title, "'%'", title, "the next command", title)
			}
		}
		sentences = append(sentences, filling.Replace(row.sentence))
	}
	return strings.Join(sentences, " ")
}

// ForLink words the obstacle or the warning of one topic for 'link failback'.
func ForLink(link string, o obstacle.Obstacle) string {
	return Note(link, sw.Note{Kind: sw.Quoted, Text: o.Reason, Names: o.Topics, Remedies: sw.ForLink(o.Remedies)})
}

// nextFailback returns the command that gets past obstacles without deleting or losing anything more, if there is one. People paste it at night.
// A person must decide whether options are right, but not whether another command is.
func nextFailback(link string, rq api.FailbackRequest, obstacles sw.Notes) (command string, needsChoice bool) {
	helps := false
	for _, n := range obstacles {
		switch {
		case slices.Contains(n.Remedies, obstacle.UndoFailover):
			return Typed(link, obstacle.UndoFailover, n), false
		case slices.Contains(n.Remedies, obstacle.MirrorAgain):
			return Typed(link, obstacle.MirrorAgain, n), false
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
		return "", false
	}
	var flags []string
	flag := func(name string, on bool) {
		if on {
			flags = append(flags, name)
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
	return Line("hawser link failback", []string{link}, flags...), true
}
