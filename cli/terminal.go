package cli

import (
	"os"
	"unicode/utf8"

	"golang.org/x/term"
)

// The assumed size of a terminal that does not report its size.
const (
	usualWidth  = 80
	usualHeight = 24
)

// isTerminal reports whether a stream is a terminal.
func isTerminal(stream any) bool {
	file, is := stream.(*os.File)
	return is && term.IsTerminal(int(file.Fd()))
}

// terminalSize returns the current number of columns and lines.
func terminalSize(stream any) (width, height int) {
	if file, is := stream.(*os.File); is {
		if width, height, err := term.GetSize(int(file.Fd())); err == nil && width > 0 && height > 0 {
			return width, height
		}
	}
	return usualWidth, usualHeight
}

// hiddenInput is the descriptor of a terminal that does not show what is typed.
type hiddenInput int

// Read reads one line. A terminal limits its length.
func (fd hiddenInput) Read(p []byte) (int, error) {
	line, err := term.ReadPassword(int(fd))
	return copy(p, append(line, '\n')), err
}

// width returns how many characters fit in a line of the output, or 0 if it is not a terminal.
func (a *app) width() int {
	if !isTerminal(a.out) {
		return 0
	}
	width, _ := terminalSize(a.out)
	return width
}

// fit cuts a line to the width of the terminal, without the last column, because some terminals start a new line after it.
func fit(line string, width int) string {
	if utf8.RuneCountInString(line) < width || width < 2 {
		return line
	}
	return string([]rune(line)[:width-2]) + "…"
}
