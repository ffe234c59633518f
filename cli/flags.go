package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// oneName is a flag that names one object. With an ordinary flag, the last value would replace the others without a warning.
type oneName struct {
	value *string
	given bool
}

// nameVar defines a flag that can be given only once, or repeatedly with the same value.
func nameVar(cmd *cobra.Command, value *string, name, otherwise, usage string) {
	*value = otherwise
	cmd.Flags().Var(&oneName{value: value}, name, usage)
}

func (o *oneName) Set(text string) error {
	if o.given && text != *o.value {
		return fmt.Errorf("the flag is set twice, to %q and %q. Run the command once for each value", *o.value, text)
	}
	*o.value, o.given = text, true
	return nil
}

func (o *oneName) String() string {
	if o.value == nil {
		return ""
	}
	return *o.value
}

func (o *oneName) Type() string { return "string" }

func removeFlag(cmd *cobra.Command, remove *[]string) {
	cmd.Flags().StringSliceVar(remove, "remove", nil, "`CONFIGS` to reset to their defaults")
}

// checkNotEmpty rejects flags that limit what a command changes if they are set, but empty. An unset shell variable would otherwise
// select everything.
func checkNotEmpty(cmd *cobra.Command, names ...string) error {
	for _, name := range names {
		flag := cmd.Flags().Lookup(name)
		values := []string{flag.Value.String()}
		if list, is := flag.Value.(interface{ GetSlice() []string }); is {
			values = list.GetSlice()
		}
		if flag.Changed && (len(values) == 0 || slices.ContainsFunc(values, func(v string) bool { return strings.TrimSpace(v) == "" })) {
			return fmt.Errorf("--%s has an empty value. Nothing was changed. Check that its shell variable is set", name)
		}
	}
	return nil
}
