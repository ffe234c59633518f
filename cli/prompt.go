package cli

import (
	"context"
	"fmt"
)

// prompt asks a question, and returns the word that the person types. Without an answer it returns "", which confirms nothing.
func (a *app) prompt(ctx context.Context, question string) (answer string) {
	fmt.Fprint(a.err, question)
	_, _ = fmt.Fscanln(interruptible{ctx, a.in()}, &answer)
	return answer
}

func (a *app) ask(ctx context.Context, question, want string) bool {
	answer := a.prompt(ctx, question)
	switch {
	case ctx.Err() != nil:
		fmt.Fprintln(a.err)
	case answer != want:
		fmt.Fprintf(a.err, "The answer was %q, and not %q.\n", answer, want)
	}
	return answer == want
}
