//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// documentedCommands returns the arguments of the first commands below a heading.
func documentedCommands(t *testing.T, path, heading string) [][]string {
	t.Helper()
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## "+heading+"\n")
	_, block, _ := strings.Cut(section, "```\n")
	block, _, _ = strings.Cut(block, "```")
	var documented [][]string
	for line := range strings.Lines(block) {
		words := strings.Fields(strings.ReplaceAll(line, "'", ""))
		documented = append(documented, words[1:])
	}
	if len(documented) == 0 || len(documented) > 5 {
		t.Fatalf("the page starts a cluster with %d commands, want 1 to 5", len(documented))
	}
	return documented
}

// TestCluster_StartsAsDocumented runs the commands of docs/cluster.md and of the Compose file, with other addresses.
func TestCluster_StartsAsDocumented(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../deploy/compose/cluster.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var file struct {
		Services map[string]struct {
			Image   string
			Command []string
		}
	}
	if err := yaml.Unmarshal(text, &file); err != nil {
		t.Fatal(err)
	}
	var composed [][]string
	for _, service := range file.Services {
		if service.Image == "hawser" {
			composed = append(composed, service.Command)
		}
	}
	t.Run("docs", func(t *testing.T) { startAll(t, documentedCommands(t, "../../docs/cluster.md", "Several brokers")) })
	t.Run("compose", func(t *testing.T) { startAll(t, composed) })
}

var documentedStorage = regexp.MustCompile(`^hawser\.(metadata\.endpoints|store\.key\.file|store\.passphrase)=`)

var documentedAddress = regexp.MustCompile(`^(--kafka|--advertise|--http|--data|--store)$`)

// startAll starts brokers with their arguments, but with addresses, an etcd and a bucket of the test.
func startAll(t *testing.T, commands [][]string) {
	t.Helper()
	ours := bucketArgs(startEtcd(t), startS3(t))
	c := &cluster{t: t, all: &Hawser{t: t}}
	var ids []int32
	for i, words := range commands {
		var args []string
		for n := 1; n < len(words); n++ {
			switch {
			case documentedAddress.MatchString(words[n]), words[n] == "--set" && documentedStorage.MatchString(words[n+1]):
				n++
			default:
				args = append(args, words[n])
			}
		}
		c.brokers = append(c.brokers, newHawser(t, nil, append(args, ours...)...))
		ids = append(ids, int32(i+1))
	}
	for _, h := range c.brokers {
		h.Start()
		c.all.Kafka = strings.TrimPrefix(c.all.Kafka+","+h.Kafka, ",")
	}
	c.meet()
	CreateTopic(t, Client(t, c.all.Kafka), "orders", 6, 3, nil)
	c.leads(ids...)
	listed, code := c.brokers[0].CLI("broker", "list", "-o", "json")
	if found := strings.Count(listed, "RUNNING"); code != 0 || found != len(ids) || slices.Max(ids) != 3 {
		t.Errorf("hawser broker list: exit %d\n%s", code, fmt.Sprint(listed))
	}
}
