package cli

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/textfile"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// imported is a link that is described in a file of another tool.
type imported struct {
	Name    string            `json:"link_name"`
	Target  string            `json:"target_cluster,omitempty"` // the alias of the cluster where it is created
	Configs map[string]string `json:"configs"`                  // with secrets, which are not printed
	Notes   []importNote      `json:"not_carried_over"`
	Move    *importedMove     `json:"move,omitempty"` // nil unless the file is MirrorMaker's
}

// importNote explains a line of the file that has another meaning, or none, in hawser.
type importNote struct {
	Key   string `json:"key"`
	Value string `json:"value,omitempty"`
	Why   string `json:"why"`
}

func (l *imported) note(key, value, why string, args ...any) {
	l.Notes = append(l.Notes, importNote{key, value, fmt.Sprintf(why, args...)})
}

func (l imported) hasNoted(warning string) bool {
	return slices.ContainsFunc(l.Notes, func(n importNote) bool { return n.Why == strings.TrimRight(warning, ".") })
}

// finish converts the configs of clients, adds those of the command line, and checks the result as far as that needs no broker.
func (l *imported) finish(extra map[string]string) error {
	set, leftOut, err := config.FromClient(l.Configs)
	if err != nil {
		return err
	}
	for _, key := range leftOut {
		l.note(key, l.Configs[key], "this client config means nothing to a link")
	}
	for _, key := range slices.Sorted(maps.Keys(set)) {
		if err := config.Link.CheckOne(key, set[key]); err != nil && !isSecurity(key) {
			l.note(key, set[key], "%s", strings.TrimRight(err.Error(), "."))
			delete(set, key)
		}
	}
	maps.Copy(set, extra)
	l.Configs = set
	if set["bootstrap.servers"] == "" && set["connection.mode"] != config.Inbound {
		return errors.New("bootstrap.servers of its source is missing")
	}
	if err := cmp.Or(config.Link.Check(set), config.CheckLogin(set)); err != nil {
		return err
	}
	for _, text := range config.LoginWarnings(set) {
		l.note("sasl", "", "%s", strings.TrimRight(text, "."))
	}
	if does, seems := config.MirrorsSchemas(set); seems && !does {
		l.note(config.SchemasTopic, "", "%s", strings.TrimRight(config.SchemasWarning, "."))
	}
	if l.Move != nil {
		l.Move.Command, l.Move.StandbyCommand = l.commandWithTarget(), l.standbyCommand()
	}
	return nil
}

// isSecurity reports whether a config says who a client is, or whom it trusts. A link without it would be another link.
func isSecurity(key string) bool {
	return strings.HasPrefix(key, "security.") || strings.HasPrefix(key, "sasl.") || strings.HasPrefix(key, "ssl.") || strings.HasPrefix(key, "enable.ssl.")
}

func (a *app) linkImport() *cobra.Command {
	var name, target string
	var configs, files []string
	var apply, noValidate, dryRun bool
	cmd := &cobra.Command{
		Use: "import <file>", Short: "Create links from a MirrorMaker 2 or cluster link configuration file", Args: exactArgs("<file>"),
		Long: "Read a MirrorMaker 2 properties file, the JSON of its connectors, their Kubernetes resources, or a cluster link configuration file.\n" +
			"Print the equivalent links and the settings that have no equivalent. The links are created only with --apply.\n" +
			"They copy into hawser. For a MirrorMaker file, the output also has the commands that make its second Kafka a standby,\n" +
			"or move the topics there.",
		Example: "  hawser link import mm2.properties\n  hawser link import mm2.properties --target dr --apply\n" +
			"  hawser link import link.config --link from-west --apply",
	}
	flags := cmd.Flags()
	flags.StringVar(&name, "link", "", "`name` of the link (default: the source alias or the file name)")
	flags.StringVar(&target, "target", "", "`alias` of this cluster in the file. Required if the file has more than one target cluster.")
	configFlags(cmd, &configs, &files)
	flags.BoolVar(&apply, "apply", false, "create the links")
	flags.BoolVar(&dryRun, "dry-run", false, "print the links without creating them. This is the default.")
	flags.BoolVar(&noValidate, "no-validate", false, "skip the connection test. Needs --apply.")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if apply && dryRun {
			return errors.New("--apply and --dry-run cannot be used together")
		}
		links, err := readImport(args[0], target)
		if err != nil {
			return err
		}
		extra, err := readLinkConfigs(a.err, files, configs)
		if err != nil {
			return err
		}
		if name != "" && len(links) > 1 {
			return fmt.Errorf("--link needs a single link, but the file has %d: %s. Select one with --target", len(links),
				strings.Join(namesOf(links), ", "))
		}
		for i := range links {
			links[i].Name = cmp.Or(name, links[i].Name)
			if err := links[i].finish(extra); err != nil {
				return fmt.Errorf("link %q would not work: %w. Correct the file, or set values with --config", links[i].Name, err)
			}
		}
		if err := a.printImport(links, apply); err != nil || !apply {
			return err
		}
		return a.applyImport(cmd, links, noValidate)
	}
	return cmd
}

func namesOf(links []imported) []string {
	var names []string
	for _, l := range links {
		names = append(names, l.Name)
	}
	return names
}

// readImport detects the type of the file from its contents.
func readImport(file, target string) ([]imported, error) {
	raw, err := textfile.Read(file)
	if err != nil {
		return nil, fmt.Errorf("read the configuration file: %w", err)
	}
	if err := checkEntries(raw); err != nil {
		return nil, err
	}
	set := map[string]string{}
	switch {
	case ofOperator.Match(raw):
		return importResources(raw, target)
	case isJSON(raw):
		sets, err := readJSON(raw)
		if err != nil {
			return nil, fmt.Errorf("read %s: it is neither a properties file nor the JSON of a connector: %w", file, err)
		}
		if len(sets) > 1 {
			return connectorLinks(sets, target)
		}
		set = sets[0]
	default:
		if err := readYAMLOrProperties(file, raw, set); err != nil {
			return nil, err
		}
	}
	return importConfigs(file, set, target, isJSON(raw))
}

// importConfigs detects the type of a file with one set of configs. Only Kafka Connect takes JSON.
func importConfigs(file string, set map[string]string, target string, ofConnect bool) ([]imported, error) {
	if err := checkConfigs(set); err != nil {
		return nil, err
	}
	aliases := splitList(set["clusters"])
	if err := checkCount(len(aliases), "clusters"); err != nil {
		return nil, err
	}
	hasSource := set["source.cluster.bootstrap.servers"] != ""
	switch {
	case len(aliases) > 0 && !(hasSource && (ofConnect || len(enabledFlows(set, aliases)) == 0)):
		return importMM2(set, target)
	case looksLikeConnector(set):
		return connectorLinks([]map[string]string{set}, target)
	case set["bootstrap.servers"] != "" || set["link.mode"] != "" || set["cluster.link.prefix"] != "":
		if target != "" {
			return nil, errors.New("--target is only for MirrorMaker files. This is a cluster link configuration file")
		}
		return []imported{{Name: linkNameOf(filepath.Base(file)), Configs: set, Notes: []importNote{}}}, nil
	}
	return nil, fmt.Errorf("%s is not a MirrorMaker configuration (no 'clusters' or 'source.cluster.alias') and not a cluster link configuration (no "+
		"'bootstrap.servers')", file)
}

func connectorLinks(sets []map[string]string, target string) ([]imported, error) {
	all := make([]connector, len(sets))
	for i, set := range sets {
		all[i] = connectorOf(set)
	}
	links, err := importConnectors(all)
	if err != nil {
		return nil, err
	}
	if len(links) == 0 {
		return nil, fmt.Errorf("the file has no connector of the class %s. Only that one copies topics", sourceConnector)
	}
	return linksTo(target, links)
}

var notInLinkNames = regexp.MustCompile(`[^A-Za-z0-9._-]+`)

// linkNameOf makes a valid link name from any text.
func linkNameOf(text string) string {
	text = strings.TrimSuffix(strings.TrimSuffix(strings.TrimSuffix(text, ".properties"), ".config"), ".conf")
	text = strings.Trim(notInLinkNames.ReplaceAllString(text, "-"), "-.")
	return cmp.Or(text, "imported")
}

// printImport shows what will be created, without secrets.
func (a *app) printImport(links []imported, apply bool) error {
	shown := make([]imported, len(links))
	for i, l := range links {
		shown[i] = l
		shown[i].Configs = maps.Clone(l.Configs)
		for key := range l.Configs {
			if secretKey(key) {
				shown[i].Configs[key] = "[hidden]"
			}
		}
		shown[i].Notes = slices.Clone(l.Notes)
		for n, note := range l.Notes {
			if secretKey(note.Key) {
				shown[i].Notes[n].Value = "[hidden]"
			}
		}
	}
	if a.format != "human" {
		return a.printData(shown)
	}
	for _, l := range shown {
		where := ""
		if l.Target != "" {
			where = fmt.Sprintf(" copies into hawser, in place of cluster %q", l.Target)
		}
		if err := a.say("Link \"%s\"%s:", l.Name, where); err != nil {
			return err
		}
		for _, key := range slices.Sorted(maps.Keys(l.Configs)) {
			if err := a.sayTabbed("  ", "%s=%s", key, l.Configs[key]); err != nil {
				return err
			}
		}
		if len(l.Notes) > 0 {
			if err := a.say("Settings that have no equivalent or a different effect:"); err != nil {
				return err
			}
		}
		for _, note := range l.Notes {
			if err := a.sayTabbed("  ", "%s: %s.", note.Key+pair(note.Value), note.Why); err != nil {
				return err
			}
		}
		for _, line := range append(l.moveLines(), "") {
			if err := a.say("%s", strings.ReplaceAll(line, "\n", " ")); err != nil {
				return err
			}
		}
	}
	if apply {
		return nil
	}
	return a.say("Nothing was created. To create %s, use --apply.", countOf(len(links), "link"))
}

func pair(value string) string {
	if value == "" {
		return ""
	}
	return "=" + value
}

func countOf(n int, what string) string {
	if n == 1 {
		return "the " + what
	}
	return fmt.Sprintf("the %d %ss", n, what)
}

// numbered returns a number with a noun in singular or plural.
func numbered[T int | int32 | int64](n T, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return fmt.Sprintf("%d %ss", n, what)
}

// secretKey reports whether the value of a config is a secret, including configs with a prefix of MirrorMaker.
func secretKey(key string) bool {
	for _, k := range config.Link.Keys() {
		if k.Type == config.Password && (key == k.Name || strings.HasSuffix(key, "."+k.Name)) {
			return true
		}
	}
	return otherSecrets.MatchString(key)
}

// otherSecrets matches the secrets of other programs that read the same file, such as the client of a schema registry or librdkafka.
var otherSecrets = regexp.MustCompile(`password|secret|(?:user\.info|auth\.token|ssl\.key\.pem)$`)

func (a *app) applyImport(cmd *cobra.Command, links []imported, noValidate bool) error {
	c, err := a.client(cmd.Context())
	if err != nil {
		return err
	}
	byName := map[string]imported{}
	for _, l := range links {
		byName[l.Name] = l
	}
	return a.each(namesOf(links), func(name string) error {
		request := client.NewLink{Name: name, Body: api.CreateLinkRequest{Configs: configData(byName[name].Configs)}, SkipValidate: noValidate}
		made, err := c.CreateLink(cmd.Context(), request)
		if err != nil {
			return err
		}
		a.warn(slices.DeleteFunc(made.Warnings, byName[name].hasNoted))
		return a.say("Created cluster link \"%s\".", name)
	})
}

// warn prints the warnings of a broker.
func (a *app) warn(warnings []string) {
	for _, text := range warnings {
		fmt.Fprintln(a.err, "Warning:", clean(text))
	}
}
