package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// sectionsOf returns a function that lists commands under a title in the help, in the order in which a user needs them. A command that
// serves several jobs can be listed under each.
func sectionsOf(parent *cobra.Command) func(title string, commands ...*cobra.Command) {
	parent.Annotations = map[string]string{}
	return func(title string, commands ...*cobra.Command) {
		parent.AddGroup(&cobra.Group{ID: title, Title: title + ":"})
		for _, cmd := range commands {
			parent.Annotations[title] += cmd.Name() + " "
			if !cmd.HasParent() {
				cmd.GroupID = title
				parent.AddCommand(cmd)
			}
		}
	}
}

// helpWidth returns the width of help texts: the width of the terminal, up to a limit that is easy to read.
func (a *app) helpWidth() int {
	const most, usual = 120, 100
	if width := a.width(); width > 0 {
		return min(width, most)
	}
	return usual
}

// usage prints the help of a command below its description. Cobra's own would repeat the connection flags for every command.
func (a *app) usage(cmd *cobra.Command) error {
	var out strings.Builder
	part := func(title, text string) {
		if text != "" {
			fmt.Fprintf(&out, "\n%s\n%s\n", title, strings.TrimRight(text, " \n"))
		}
	}
	if cmd.HasAvailableSubCommands() {
		fmt.Fprintf(&out, "Usage:\n  %s [command]\n", cmd.CommandPath())
	} else {
		fmt.Fprintf(&out, "Usage:\n  %s\n", cmd.UseLine())
	}
	if len(cmd.Aliases) > 0 {
		part("Aliases:", "  "+cmd.NameAndAliases())
	}
	part("Examples:", cmd.Example)
	for _, group := range cmd.Groups() {
		part(group.Title, commandLines(cmd, group.ID))
	}
	part("Available Commands:", commandLines(cmd, ""))
	part("Flags:", flagLines(cmd, a.helpWidth()))
	if cmd.HasParent() {
		out.WriteString("\nFor the flags that select the broker and log in, such as --url, run 'hawser --help'.\n")
	}
	if cmd.HasAvailableSubCommands() {
		fmt.Fprintf(&out, "\nUse \"%s [command] --help\" for more information about a command.\n", cmd.CommandPath())
	}
	_, err := fmt.Fprint(cmd.OutOrStderr(), out.String())
	return err
}

// commandLines lists the commands of a section, followed by those that Cobra has added to it.
func commandLines(parent *cobra.Command, section string) string {
	names, lines := strings.Fields(parent.Annotations[section]), map[string]string{}
	for _, cmd := range parent.Commands() {
		if !cmd.IsAvailableCommand() && cmd.Name() != "help" {
			continue
		}
		lines[cmd.Name()] = fmt.Sprintf("  %-*s %s\n", cmd.NamePadding(), cmd.Name(), cmd.Short)
		if cmd.GroupID == section && !slices.Contains(names, cmd.Name()) {
			names = append(names, cmd.Name())
		}
	}
	var out strings.Builder
	for _, name := range names {
		out.WriteString(lines[name])
	}
	return out.String()
}

// plainSwitch hides the method IsBoolFlag, for which pflag would print --yes[=true|false] instead of --yes.
type plainSwitch struct{ pflag.Value }

// flagLines lists the flags of a command. Of the flags that all commands have, those below the top level show only --output.
func flagLines(cmd *cobra.Command, width int) string {
	shown := pflag.NewFlagSet(cmd.Name(), pflag.ContinueOnError)
	add := func(f *pflag.Flag) {
		one := *f
		if f.Value.Type() == "bool" {
			one.Value = plainSwitch{f.Value}
		}
		shown.AddFlag(&one)
	}
	cmd.LocalFlags().VisitAll(add)
	cmd.InheritedFlags().VisitAll(func(f *pflag.Flag) {
		if f.Name == "output" || cmd.Root().PersistentFlags().Lookup(f.Name) != f {
			add(f)
		}
	})
	return shown.FlagUsagesWrapped(width)
}
