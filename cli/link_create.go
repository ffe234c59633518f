package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/purpose"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// side is one of the flags that name the other cluster. It determines the mode of the link.
type side struct {
	word, mode         string
	cluster, bootstrap string
	apiKey, apiSecret  string
}

func (s *side) used() bool { return s.cluster != "" || s.bootstrap != "" }

type linkCreateFlags struct {
	source, destination, remote, target side
	localKey, localSecret               string
	files, configs                      []string
	names                               nameFlags
	protect                             protectFlags
	move                                moveFlags
	anonymous                           anonymousFlag
	dryRun, noValidate                  bool
}

func (f *linkCreateFlags) sides() []*side {
	return []*side{&f.source, &f.destination, &f.remote, &f.target}
}

func (a *app) linkCreate() *cobra.Command {
	f := linkCreateFlags{
		source:      side{word: "source", mode: "DESTINATION"},
		destination: side{word: "destination", mode: "SOURCE"},
		remote:      side{word: "remote", mode: "BIDIRECTIONAL"},
		target:      side{word: "target", mode: "PUSH"},
	}
	cmd := &cobra.Command{
		Use: "create <link>", Short: "Create a link", Args: exactArgs("<link>"),
		Long: "Create a link to another cluster. Set its address with one of these flags:\n" +
			"--source-bootstrap-server       this cluster mirrors topics of the other one, which can be Kafka 2.4 or later\n" +
			"--remote-bootstrap-server       two hawser clusters mirror, reverse and restore in both directions. Run the command on both.\n" +
			"--target-bootstrap-server       this cluster pushes topics into the other one, which can be Kafka 2.8 or later\n" +
			"--destination-bootstrap-server  the other hawser mirrors topics of this cluster, but cannot open connections to it\n" +
			"With both a source and a target, the link moves topics from one Kafka to the other. With --protect, the other Kafka becomes\n" +
			"the standby instead. Both show what that costs, and ask.\n" +
			"The address of the source can also be bootstrap.servers in --config, and that of the target in --target-config.",
		Example: "  hawser link create prod --source-bootstrap-server broker-1.example:9092 --protect --admin-config admin.properties\n" +
			"  hawser link create move --source-bootstrap-server old:9092 --target-bootstrap-server new:9092 --auto-mirror '*'\n" +
			"  hawser link create move --source-bootstrap-server broker-1.example:9092 --purpose migration --auto-mirror '*'\n" +
			"  hawser link create my-link --source-bootstrap-server broker-1.example:9092 --purpose sharing\n" +
			"  hawser link create my-link --source-bootstrap-server broker-1.example:9092 --sync-groups '*' --auto-mirror 'orders,payments.*'\n" +
			"  hawser link create my-link --source-bootstrap-server b:9094 --source-api-key user --source-api-secret secret --config " +
			"link.properties\n" +
			"  hawser link create both-ways --remote-bootstrap-server other:9092",
	}
	flags := cmd.Flags()
	for _, s := range f.sides() {
		flags.StringVar(&s.cluster,
			s.word+"-cluster", "", fmt.Sprintf("id of the %s cluster (mode %s). If not set, any cluster at the address is accepted.", s.word, s.mode))
		flags.StringVar(&s.bootstrap, s.word+"-bootstrap-server", "", fmt.Sprintf("`HOST:PORT` of the %s cluster, or several with commas (mode %s)",
			s.word, s.mode))
		flags.StringVar(&s.apiKey,
			s.word+"-api-key", "", fmt.Sprintf("user on the %s cluster. The link uses SASL_SSL and PLAIN, unless --config sets other values.", s.word))
		flags.StringVar(&s.apiSecret, s.word+"-api-secret", "", "password of --"+s.word+"-api-key")
	}
	flags.StringVar(&f.localKey, "local-api-key", "", "user on this cluster for requests from the other cluster (reverse connections)")
	flags.StringVar(&f.localSecret, "local-api-secret", "", "password of --local-api-key")
	configFlags(cmd, &f.configs, &f.files)
	f.names.bind(cmd)
	f.protect.bind(cmd)
	f.move.bind(cmd)
	f.anonymous.bind(cmd)
	flags.BoolVar(&f.dryRun, "dry-run", false, "validate the link without creating it")
	flags.BoolVar(&f.noValidate, "no-validate", false, "skip the connection test")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		body, err := f.body(a.err)
		if err != nil {
			return err
		}
		given := map[string]string{}
		for _, one := range body.Configs {
			given[one.Name] = kafka.OrEmpty(one.Value)
		}
		if body.Target, err = f.newTarget(a.err); err != nil {
			return err
		}
		standby := false
		if body.Target != nil || given[config.TargetLink] != "" {
			err = f.protect.asPurpose(&body, given)
		} else {
			standby = standbyLater(&body, given)
			f.protect.on = f.protect.on || standby
		}
		if err != nil {
			return err
		}
		if body.Target != nil {
			given[config.LinkPurpose] = cmp.Or(given[config.LinkPurpose], api.PurposeMigration)
		}
		protection, err := f.protect.request(a, given)
		if err != nil {
			return err
		}
		c, err := a.client(cmd.Context())
		if err != nil {
			return err
		}
		request := client.NewLink{Name: args[0], Body: body, SkipValidate: f.noValidate, ValidateOnly: f.dryRun}
		hasTarget := body.Target != nil || given[config.TargetLink] != ""
		f.move.ofStandby = hasTarget && given[config.LinkPurpose] == api.PurposeStandby
		if hasTarget {
			if agreed, err := a.agreeToNewMove(cmd.Context(), c, &request, f.move.planFlags); !agreed {
				return err
			}
		}
		takesOver := f.protect.on || purpose.Of(given[config.LinkPurpose], false).TakesOver
		if takesOver && !hasTarget && config.LogsIn(given) {
			if err := a.chooseWayIn(cmd.Context(), c, request, &f.anonymous); err != nil {
				return err
			}
		}
		if err := f.anonymous.apply(cmd.Context(), c, args[0], client.ValidateOnly); err != nil {
			return err
		}
		made, err := c.CreateLink(cmd.Context(), request)
		if err != nil {
			return err
		}
		if err := f.anonymous.apply(cmd.Context(), c, args[0], mode(f.dryRun)); err != nil {
			return fmt.Errorf("%w\nThe link was created. Repeat the flag with 'hawser link update'.", err)
		}
		for _, text := range made.Warnings {
			isSettled := f.protect.on && text == config.SchemasWarning || len(f.anonymous.topics) > 0 && text == config.NoWayToLogIn
			if !isSettled {
				fmt.Fprintf(a.err, "Warning: %s\n", text)
			}
		}
		switch {
		case f.protect.used() && f.dryRun:
			return a.say("%sCreated cluster link \"%s\"%s", dryRunMark(true), args[0], allConfigs(protectedConfigs(given, protection)))
		case f.protect.used() && f.move.ofStandby:
			if err := a.protectNew(cmd.Context(), c, args[0], protection, false); err != nil {
				return err
			}
			return a.say("Next: %s", shellword.Command("hawser link status", args[0]))
		case f.protect.used():
			return a.protectNew(cmd.Context(), c, args[0], protection, standby)
		case given[config.LinkPurpose] != "":
			return a.createdFor(cmd.Context(), c, args[0], given, f.dryRun)
		}
		return a.say("%sCreated cluster link \"%s\"%s", dryRunMark(f.dryRun), args[0], shownConfigs(body.Configs))
	}
	return cmd
}

// body returns the request for the flags, and warns about credentials that it does not use.
func (f *linkCreateFlags) body(warnings io.Writer) (api.CreateLinkRequest, error) {
	var rq api.CreateLinkRequest
	set, err := readLinkConfigs(warnings, f.files, f.configs)
	if err != nil {
		return rq, err
	}
	if err := f.names.into(set); err != nil {
		return rq, err
	}
	other, err := f.other(set["link.mode"])
	if err != nil {
		return rq, err
	}
	if other.bootstrap != "" {
		set["bootstrap.servers"] = other.bootstrap
	}
	if other.used() && set["link.mode"] == "" && other.mode != "DESTINATION" {
		set["link.mode"] = other.mode
	}
	if set["bootstrap.servers"] == "" && set["connection.mode"] != "INBOUND" {
		if f.moves() {
			return rq, errors.New("the address of the source is missing. Set --source-bootstrap-server HOST:PORT, or bootstrap.servers in --config. " +
				"For a link with only a target, give its configs with --config, and leave out --protect")
		}
		return rq, errors.New("the address of the other cluster is missing. Set --source-bootstrap-server HOST:PORT (or --remote-bootstrap-server for " +
			"a bidirectional link)")
	}
	if err := credentials(set, "", other.word+"-api", other.apiKey, other.apiSecret); err != nil {
		return rq, err
	}
	localKey, localSecret, localFlag := f.local(other)
	if err := credentials(set, "local.", localFlag, localKey, localSecret); err != nil {
		return rq, err
	}
	for _, s := range f.sides() {
		isUsed := s == other || localFlag == s.word+"-api" || s == &f.target && f.moves()
		if s.apiKey != "" && !isUsed {
			fmt.Fprintf(warnings, "Warning: --%s-api-key has no effect in link mode %s. Use --%s-api-key and --%[3]s-api-secret.\n", s.word, other.mode,
				other.word)
		}
	}
	switch other.word {
	case "source":
		rq.SourceClusterID = other.cluster
	case "destination", "target":
		rq.DestinationClusterID = other.cluster
	case "remote":
		rq.RemoteClusterID = other.cluster
	}
	rq.Configs = configData(set)
	return rq, nil
}

// other returns the flag that names the other cluster, and checks that it matches the given mode.
func (f *linkCreateFlags) other(mode string) (*side, error) {
	var named []*side
	for _, s := range f.sides() {
		if s.used() && (s != &f.target || !f.moves()) {
			named = append(named, s)
		}
	}
	if len(named) > 1 {
		return nil, fmt.Errorf("--%s-… and --%s-… cannot be used together. Use the source flags for mode DESTINATION, destination for SOURCE, "+
			"remote for BIDIRECTIONAL, and target for PUSH", named[0].word, named[1].word)
	}
	if len(named) == 1 {
		if mode != "" && mode != named[0].mode {
			return nil, fmt.Errorf("--%s-… is for link.mode=%s, but --config sets link.mode=%s", named[0].word, named[0].mode, mode)
		}
		return named[0], nil
	}
	for _, s := range f.sides() {
		if s.mode == mode {
			return s, nil
		}
	}
	return &f.source, nil
}

// local returns the user on this cluster. For a SOURCE link, --source-api-… names it, because this cluster is the source.
func (f *linkCreateFlags) local(other *side) (key, secret, flag string) {
	if other == &f.destination && f.source.apiKey != "" {
		return f.source.apiKey, f.source.apiSecret, "source-api"
	}
	return f.localKey, f.localSecret, "local-api"
}

// credentials adds the login configs of a user, with a prefix. Existing configs are not replaced.
func credentials(set map[string]string, prefix, flag, key, secret string) error {
	if (key == "") != (secret == "") {
		return fmt.Errorf("--%s-key and --%s-secret must be used together", flag, flag)
	}
	if key == "" {
		return nil
	}
	quote := strings.NewReplacer(`\`, `\\`, `"`, `\"`)
	login := map[string]string{
		"security.protocol": "SASL_SSL",
		"sasl.mechanism":    "PLAIN",
	}
	module := "org.apache.kafka.common.security.plain.PlainLoginModule"
	if strings.HasPrefix(set[prefix+"sasl.mechanism"], "SCRAM-") {
		module = "org.apache.kafka.common.security.scram.ScramLoginModule"
	}
	login["sasl.jaas.config"] = fmt.Sprintf(`%s required username="%s" password="%s";`, module, quote.Replace(key), quote.Replace(secret))
	for name, value := range login {
		if _, given := set[prefix+name]; !given {
			set[prefix+name] = value
		}
	}
	return nil
}

// shown are the configs that are printed after the creation. None of them is a secret.
var shown = []string{
	"acl.filters", "acl.sync.enable", "acl.sync.ms", "auto.create.mirror.topics.enable", "auto.create.mirror.topics.filters",
	"bootstrap.servers", "cluster.link.prefix", "connection.mode", "consumer.group.prefix.enable", "consumer.offset.group.filters",
	"consumer.offset.sync.enable", "consumer.offset.sync.ms", "link.mode", "link.purpose", "local.sasl.mechanism", "local.security.protocol",
	"mirror.start.offset.spec", "quota.sync.enable", "sasl.mechanism", "security.protocol", "target.link", "target.translated.topics",
	"topic.config.sync.include", "topic.config.sync.ms",
}

func shownConfigs(configs []api.ConfigData) string {
	lines := map[string]string{}
	for _, cfg := range configs {
		if slices.Contains(shown, cfg.Name) {
			lines[cfg.Name] = fmt.Sprintf(`"%s"="%s"`, cfg.Name, kafka.OrEmpty(cfg.Value))
		}
	}
	if len(lines) == 0 {
		return "."
	}
	out := " with configs:"
	for _, name := range slices.Sorted(maps.Keys(lines)) {
		out += "\n" + lines[name]
	}
	return out
}
