package standby

import (
	"strings"
	"testing"

	"github.com/hawserio/hawser/config"
)

// CheckKeys fails if the jars of a Kafka have a broker config without a treatment, or a topic config that hawser refuses.
func CheckKeys(t *testing.T, libs string) {
	out, err := java(libs, program(t, "Keys.java")).Output()
	must(t, err)
	count := map[string]int{}
	for line := range strings.Lines(string(out)) {
		cells := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		count[cells[0]]++
		switch cells[0] {
		case "broker":
			if config.TreatmentOf(cells[1]) == "" {
				t.Errorf("config/kafka_configs.txt lacks %s", cells[1])
			}
		case "topic":
			if _, known := config.Topic.Key(cells[1]); !known || cells[2] != "null" && config.Topic.CheckOne(cells[1], cells[2]) != nil {
				t.Errorf("hawser refuses the topic config %s=%s", cells[1], cells[2])
			}
		}
	}
	if count["broker"] < 200 || count["topic"] < 20 {
		t.Errorf("the jars in %s have too few configs: %v", libs, count)
	}
}
