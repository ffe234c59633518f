package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest/api"
)

// The last column of both tables of a migration. The command line and the console show the same words.

var waitWords = map[string]string{
	api.WaitsForSource:      "an answer of the source",
	api.WaitsForTarget:      "an answer of the target",
	api.WaitsForCheck:       "the check, which finds its groups",
	api.WaitsForProducers:   "its producers",
	api.WaitsForQuiet:       "a few seconds without a new record",
	api.WaitsForTransaction: "an open transaction",
	api.WaitsForRegistry:    "you: stop the schema registry first",
	api.WaitsForDecision:    "you: see the warning about it",
	api.WaitsForPromotion:   "the end of its promotion",

	api.WaitsForCommits: "its commits, which come faster than hawser can copy them",
	api.WaitsForRepair:  "a repair",

	api.WaitsForCopyBack:     "the copy to the source",
	api.WaitsForCommand:      "you: finish or cancel its failback",
	api.WaitsForFailback:     "the end of its failback",
	api.WaitsForCancellation: "the cancellation of its failback",
}

var offsetWords = map[string]string{
	api.OffsetsFollow:    "not final while it runs",
	api.OffsetsArriving:  "not copied yet",
	api.OffsetsSame:      "the same as on the source",
	api.OffsetsDifferent: "not those of the source",
	api.OffsetsOwn:       "its own, since the move",
	api.OffsetsUnknown:   "unknown",
}

// wordRows sets the text of each row.
func wordRows(m *api.Migration) {
	wordTopicRows(m.TopicRows)
	for i, row := range m.GroupRows {
		m.GroupRows[i].Text = withAge(offsetWords[row.Offsets], row.AgeMs)
	}
}

func wordTopicRows(rows []api.TopicRow) {
	for i, row := range rows {
		var parts []string
		for _, what := range row.WaitsFor {
			parts = append(parts, waitText(row, what))
		}
		rows[i].Text = withAge(strings.Join(parts, ", and "), row.AgeMs)
	}
}

func waitText(row api.TopicRow, what string) string {
	switch what {
	case api.WaitsForError:
		return strings.TrimSpace("you: see the error " + row.Code)
	case api.WaitsForFirstCopy:
		return "the first copy" + progressText(row)
	case api.WaitsForRecords:
		if row.Partition != nil {
			return fmt.Sprintf("the newest records of its partition %d", *row.Partition) + progressText(row)
		}
		return "the newest records" + progressText(row)
	case api.WaitsForLeader:
		if row.Partition != nil {
			return fmt.Sprintf("its partition %d, which has no leader on the live Kafka", *row.Partition)
		}
		return "a partition that has no leader on the live Kafka"
	case api.WaitsForOtherTopic:
		if kafka.IsInternal(row.OtherTopic) {
			return row.OtherTopic + ", which says whether its transactions are whole"
		}
		return cmp.Or(row.OtherTopic, "another topic") + ", because transactions write to both"
	case api.WaitsForGroups:
		return groupsText(row)
	case api.WaitsForOffsets:
		return "the offsets of " + groupsText(row)
	}
	return waitWords[what]
}

func groupsText(row api.TopicRow) string {
	switch {
	case len(row.Groups) == 0: // the reader may not see them
		return Count(row.GroupCount, "group")
	case row.GroupCount == 1:
		return "the group " + row.Groups[0]
	}
	return "the groups " + brief.Part(row.Groups, 3, row.GroupCount)
}

func progressText(row api.TopicRow) string {
	var parts []string
	if row.Percent != nil {
		parts = append(parts, fmt.Sprintf("%d %%", *row.Percent))
	}
	if row.LeftMs != nil && *row.LeftMs >= 1000 {
		parts = append(parts, "about "+millisText(*row.LeftMs)+" left")
	}
	if len(parts) == 0 {
		return ""
	}
	return ": " + strings.Join(parts, ", ")
}

func withAge(text string, ageMs int64) string {
	if ageMs == 0 {
		return text
	}
	return strings.TrimSpace(text + " (as of " + millisText(ageMs) + " ago)")
}

func millisText(ms int64) string { return Duration(new(time.Duration(ms) * time.Millisecond)) }

// restrictRows removes the rows and names that the reader may not see.
func (r Reader) restrictRows(m *api.Migration) {
	m.TopicRows = slices.DeleteFunc(m.TopicRows, func(row api.TopicRow) bool { return !r.Topic(row.Topic) })
	m.GroupRows = slices.DeleteFunc(m.GroupRows, func(row api.GroupRow) bool { return !r.Group(row.Group) })
	for i, row := range m.TopicRows {
		m.TopicRows[i].Groups = keep(row.Groups, r.Group)
	}
	for i, row := range m.GroupRows {
		m.GroupRows[i].Topics = keep(row.Topics, r.Topic)
	}
	wordRows(m)
}

// restrictStandby does the same for the rows of a pair.
func (r Reader) restrictStandby(s *api.Standby) {
	s.Behind = slices.DeleteFunc(s.Behind, func(row api.TopicRow) bool { return !r.Topic(row.Topic) })
	for i, row := range s.Behind {
		if row.OtherTopic != "" && !r.Topic(row.OtherTopic) {
			s.Behind[i].OtherTopic = ""
		}
	}
	wordTopicRows(s.Behind)
}
