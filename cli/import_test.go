package cli_test

import (
	"encoding/json"
	"flag"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/rest/resttest"
)

var rewrite = flag.Bool("rewrite", false, "write testdata/import/*.txt again")

// importCases are input files with their flags. The expected output is in a file beside each.
var importCases = []struct{ file, flags, golden string }{
	{"active-passive.properties", "", "active-passive"},
	{"active-active.properties", "--target west", "active-active-west"},
	{"active-active.properties", "--target east --link from-the-west", "active-active-east"},
	{"connector.properties", "", "connector"},
	{"from-on-prem.config", "", "from-on-prem"},
	{"connector.json", "", "connector-json"},
	{"exclusions.properties", "", "exclusions"},
	{"kerberos.properties", "", "kerberos"},
}

func TestLinkImportPrintsWhatItWillCreateAndWhatDoesNotCarryOver(t *testing.T) {
	url := resttest.New(t).Serve(t)
	for _, c := range importCases {
		args := append([]string{"link", "import", filepath.Join("testdata/import", c.file)}, strings.Fields(c.flags)...)
		got := ok(t, url, args...)
		if strings.Contains(got, "s3cret") || strings.Contains(got, "changeit") {
			t.Errorf("%s: a secret is printed:\n%s", c.file, got)
		}
		golden := filepath.Join("testdata/import", c.golden+".txt")
		if *rewrite {
			if err := os.WriteFile(golden, []byte(got), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if want, err := os.ReadFile(golden); err != nil || got != string(want) {
			t.Errorf("%v printed\n%s%v; want\n%s", args, got, err, want)
		}
		var links []struct {
			Configs map[string]string
		}
		if err := json.Unmarshal([]byte(ok(t, url, append(args, "-o", "json")...)), &links); err != nil || len(links) != 1 {
			t.Fatalf("%d links, %v", len(links), err)
		}
		configs := maps.Clone(links[0].Configs)
		delete(configs, "ssl.truststore.password") // printed as [hidden], which a broker refuses
		if configs["sasl.jaas.config"] != "" {
			configs["sasl.jaas.config"] = `PlainLoginModule required username="u" password="p";`
			configs["sasl.mechanism"] = "PLAIN"
		}
		if err := config.Link.Check(configs); err != nil {
			t.Errorf("%s: a broker would refuse this: %v", c.file, err)
		}
	}
	if got := ok(t, url, "link", "list"); got != "None found.\n" {
		t.Errorf("printing created links:\n%s", got)
	}
}

func TestLinkImportGivesTheNamesOfMirrorMaker(t *testing.T) {
	const properties = "clusters=a,b\na.bootstrap.servers=a:1\na->b.enabled=true\n"
	const connector = `{"source.cluster.bootstrap.servers": "a:1", "source.cluster.alias": "", "replication.policy.separator": ""}`
	const strimzi = "apiVersion: kafka.strimzi.io/v1beta2\nkind: "
	const maker = strimzi + "KafkaMirrorMaker2\nspec:\n  clusters: [{alias: a, bootstrapServers: 'a:1', tls: {}}]\n  mirrors:\n" +
		"  - sourceCluster: a\n    targetCluster: b\n    sourceConnector: "
	const router = maker + "{config: {transforms: r, transforms.r.type: org.apache.kafka.connect.transforms.RegexRouter, transforms.r."
	url := resttest.New(t).Serve(t)
	for _, c := range [][2]string{
		{properties, "a."},
		{properties + "source.cluster.alias=\nreplication.policy.separator=", ""},
		{properties + "source.cluster.alias=x\na->b.source.cluster.alias=west", "west."},
		{connector, ""},
		{strimzi + "KafkaConnector\nspec: {class: x.MirrorSourceConnector, config: " + connector + "}", ""},
		{strimzi + "Kafka\nspec: {config: [1]}\n---\n" + maker + "{config: {replication.factor: -1}}", "a."},
		{maker + "{config: " + connector + "}", ""},
		{router + `regex: 'a\.(.*)', transforms.r.replacement: $1}}`, ""},
		{router + `regex: '^a.(.+)$', transforms.r.replacement: dr-$1}}`, "dr-"},
		{router + `regex: '(.*)', transforms.r.replacement: dr.$1}}`, "dr.a."},
		{router + `regex: 'a.shop(.*)', transforms.r.replacement: $1}}`, "a."},
		{maker + "{config: {replication.policy.class: io.strimzi.kafka.connect.mirror.IdentityReplicationPolicy}}", ""},
		{strimzi + "KafkaMirrorMaker2\nspec: {target: {alias: b}, mirrors: [{source: {alias: east, bootstrapServers: 'a:1'}, sourceConnector: {}}]}", "east."},
	} {
		file := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(file, []byte(c[0]), 0o600); err != nil {
			t.Fatal(err)
		}
		var links []struct{ Configs map[string]string }
		err := json.Unmarshal([]byte(ok(t, url, "link", "import", file, "-o", "json")), &links)
		if err != nil || len(links) != 1 || links[0].Configs["cluster.link.prefix"] != c[1] || links[0].Configs["bootstrap.servers"] != "a:1" {
			t.Errorf("%s\ngives %v, %v. Want the prefix %q", c[0], links, err, c[1])
		}
	}
}

func TestLinkImportGivesEachConnectorALink(t *testing.T) {
	const connector = "---\napiVersion: kafka.strimzi.io/v1\nkind: KafkaConnector\n" +
		"spec: {class: MirrorSourceConnector, config: {source.cluster.alias: a, source.cluster.bootstrap.servers: 'a:1'}}\n"
	if got := imports(t, connector+connector); !strings.Contains(got, `Link "a" `) || !strings.Contains(got, `Link "a-2" `) {
		t.Errorf("printed\n%s", got)
	}
}

func TestLinkImportApplies(t *testing.T) {
	c := resttest.New(t)
	url := c.Serve(t)
	file := filepath.Join(t.TempDir(), "mm2.properties")
	if err := os.WriteFile(file, []byte("clusters=a,b\na.bootstrap.servers=a:1\na->b.enabled=true\na->b.topics=x.*\na->b.sync.topic.acls.enabled=false\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := ok(t, url, "link", "import", file, "--apply", "--config", "acl.sync.enable=false"); !strings.HasSuffix(got, "Created cluster link \"a\".\n") || strings.Contains(got, "Nothing was created") {
		t.Errorf("printed\n%s", got)
	}
	got := configsOf(t, c, "a")
	if got["cluster.link.prefix"] != "a." || got["bootstrap.servers"] != "a:1" || !strings.Contains(got["auto.create.mirror.topics.filters"], `"name":"x","patternType":"PREFIXED","filterType":"INCLUDE"`) {
		t.Errorf("the link has %v", got)
	}
	if r := hawser(t, url, "link", "import", file, "--apply"); r.code != 1 || !strings.Contains(r.err, "Cluster link 'a' already exists") {
		t.Errorf("again: exit %d, %s", r.code, r.err)
	}
}

func TestLinkImportRefusesWhatItCannotRead(t *testing.T) {
	url := resttest.New(t).Serve(t)
	for _, row := range []struct{ text, flags, words string }{
		{"x=1\n", "", "is not a MirrorMaker configuration"},
		{"clusters=,\n", "", "is not a MirrorMaker configuration"},
		{"clusters=a,b\na.bootstrap.servers=a:1\n", "", "no direction is enabled"},
		{"clusters=a,b\na->b.enabled=true\nb->a.enabled=true\n", "", "Set the alias of this cluster with --target"},
		{"clusters=a,b\na->b.enabled=true\n", "--target a", `no enabled direction to target cluster "a". Its target clusters: b`},
		{"clusters=a,b,c\na->c.enabled=true\nb->c.enabled=true\n", "--link l", "--link needs a single link, but the file has 2: a, b"},
		{"source.cluster.alias=a\ntarget.cluster.alias=b\n", "--target c", "Its target clusters: b"},
		{"bootstrap.servers=a:1\n", "--target c", "--target is only for MirrorMaker files"},
		{"clusters=a,b\na->b.enabled=true\n", "", "would not work: bootstrap.servers of its source is missing"},
		{"bootstrap.servers=a:1\nsecurity.protocol=SASL_SSL\nsasl.mechanism=DIGEST-MD5\n", "", "would not work: Invalid value"},
		{"clusters=a,b\na->b.enabled=true\na.bootstrap.servers=a:1\nconsumer.sasl.login.class=x\n", "", "Unknown link config name: sasl.login.class"},
		{"bootstrap.servers=a:1\nsecurity.protocol=SASL_SSL\nsasl.jaas.config=Krb5LoginModule required useTicketCache=true;\n", "", "ticket cache"},
		{"bootstrap.servers=a:1\n", "--apply --dry-run", "cannot be used together"},
	} {
		file := filepath.Join(t.TempDir(), "x.properties")
		if err := os.WriteFile(file, []byte(row.text), 0o600); err != nil {
			t.Fatal(err)
		}
		r := hawser(t, url, append([]string{"link", "import", file}, strings.Fields(row.flags)...)...)
		if r.code != 1 || !strings.Contains(r.err, row.words) {
			t.Errorf("%q %s: exit %d, %q, want %q", row.text, row.flags, r.code, r.err, row.words)
		}
	}
}

// TestLinkImportKeepsExclusions: topics that MirrorMaker leaves out, also by default, are not mirrored.
func TestLinkImportKeepsExclusions(t *testing.T) {
	url := resttest.New(t).Serve(t)
	for file, names := range map[string]map[string]bool{
		"exclusions.properties":                  {"orders.eu": true, "orders-internal": false, "orders.replica": false, "orders": true, "pay": false},
		"active-active.properties --target west": {"orders": true, "west.orders": false, "north.west.orders": false, "northwest.orders": true, "a.west": true},
		"connector.json":                         {"orders": true, "payments.eu": true, "payments.replica": false, "payments-internal": true, "__x": false},
	} {
		var links []struct{ Configs map[string]string }
		if err := json.Unmarshal([]byte(ok(t, url, strings.Fields("link import -o json testdata/import/"+file)...)), &links); err != nil {
			t.Fatal(err)
		}
		filters, err := config.ParseTopicFilters(links[0].Configs["auto.create.mirror.topics.filters"])
		if err != nil {
			t.Fatal(err)
		}
		for name, want := range names {
			if filters.Match(name) != want {
				t.Errorf("%s: %s is mirrored: %v", file, name, !want)
			}
		}
	}
}

func TestLinkImportKeepsABareDotInAnExclusion(t *testing.T) {
	got := imports(t, "clusters=a,b\na.bootstrap.servers=a:1\nb.bootstrap.servers=b:1\na->b.enabled=true\ntopics.exclude=hr.pay\n")
	if !strings.Contains(got, `{"name":"hr.pay","patternType":"REGEXP","filterType":"EXCLUDE"}`) {
		t.Errorf("MirrorMaker also excludes hr-pay, but the link does not:\n%s", got)
	}
}

// imports runs `link import` on a file with this text.
func imports(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "imported")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return ok(t, resttest.New(t).Serve(t), "link", "import", file)
}

// The configuration files of clients often have the credentials of a schema registry too.
func TestLinkImportHidesTheSecretsOfOtherClients(t *testing.T) {
	for _, key := range []string{"basic.auth.user.info", "schema.registry.basic.auth.user.info", "bearer.auth.token", "ssl.key.pem"} {
		if got := imports(t, "bootstrap.servers=a:1\n"+key+"=key:s3cret\n"); strings.Contains(got, "s3cret") {
			t.Errorf("a secret is printed:\n%s", got)
		}
	}
}

func TestLinkImportKeepsTheNumbersOfAConnector(t *testing.T) {
	got := imports(t, `{"name": "c", "config": {"source.cluster.alias": "a", "source.cluster.bootstrap.servers": "a:1", "source.cluster.request.timeout.ms": 1200000}}`)
	if !strings.Contains(got, "request.timeout.ms=1200000\n") {
		t.Errorf("printed\n%s", got)
	}
}

func TestLinkImportKeepsTheRecordsOfMirrorMakersCopy(t *testing.T) {
	const always = "*,cleanup.policy,max.message.bytes,message.timestamp.after.max.ms,message.timestamp.before.max.ms,message.timestamp.type,"
	for line, want := range map[string]string{
		"sync.topic.configs.enabled=false":                 "*",
		"config.properties.exclude=min.insync.replicas":    "*",
		`config.properties.exclude=retention\\..*, a.b`:    always + "delete.retention.ms,max.compaction.lag.ms,min.compaction.lag.ms",
		"a->b.config.properties.blacklist=retention.bytes": always + "delete.retention.ms,max.compaction.lag.ms,min.compaction.lag.ms,retention.ms",
	} {
		got := imports(t, "clusters=a,b\na.bootstrap.servers=a:1\na->b.enabled=true\n"+line)
		if !strings.Contains(got, "  topic.config.sync.include="+want+"\n") {
			t.Errorf("%s: printed\n%s", line, got)
		}
	}
}

func TestLinkImportFollowsWhatTheFileTurnsOff(t *testing.T) {
	url := resttest.New(t).Serve(t)
	for _, acls := range []string{"true", "false"} {
		file := filepath.Join(t.TempDir(), "mm2.properties")
		text := "clusters=a,b\na.bootstrap.servers=a:9092\nb.bootstrap.servers=b:9092\na->b.enabled=true\ngroups.exclude=test-.*\nsync.topic.acls.enabled=" + acls
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		got := ok(t, url, "link", "import", file)
		_, move, _ := strings.Cut(got, "--target-bootstrap-server")
		move, _, _ = strings.Cut(move, "\n")
		if strings.Contains(move, "acl.sync.enable=false") != (acls == "false") || strings.Contains(got, "no such config") {
			t.Errorf("with sync.topic.acls.enabled=%s:\n%s", acls, got)
		}
		if !strings.Contains(got, "groups.exclude") || !strings.Contains(got, "--sync-groups") {
			t.Errorf("the import does not say that it leaves out the filter for groups:\n%s", got)
		}
	}
}
