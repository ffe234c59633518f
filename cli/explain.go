package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/internal/manual"
)

type explanation struct {
	Name     string `json:"name"`
	Markdown string `json:"markdown"`
}

func (a *app) explainCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "explain <code-or-page>", Short: "Explain a code that hawser has printed, or print a page of the manual",
		Long: "Say what a code or state means, what to do about it, and what that costs. Or print a page of the manual that a message names.\n" +
			"The command needs no broker. The page docs/README.md lists all pages.",
		Example: "  hawser explain SOURCE_DOWN\n  hawser explain docs/offline.md", Args: atLeastOne("<code-or-page>")}
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		if a.hooks.Pages == nil {
			return errors.New("this program was built without the manual")
		}
		// A status prints a state in several words, such as NOT PROTECTED.
		found, err := manual.Find(a.hooks.Pages, strings.Join(args, " "))
		if err != nil {
			return err
		}
		if a.format != "human" {
			return a.printData(explanation{found.Name, found.Markdown})
		}
		_, err = fmt.Fprint(a.out, found.Plain(a.helpWidth()))
		return err
	}
	return cmd
}
