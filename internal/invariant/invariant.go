// Package invariant reports states that must be impossible. Packages call it where continuing would spread damage. The caller must
// still return an error.
package invariant

import (
	"fmt"
	"log/slog"
	"testing"
)

// Broken reports a broken invariant. In tests, it panics. Otherwise, it logs, and the caller stops what it was doing.
func Broken(format string, args ...any) {
	text := "BUG: " + fmt.Sprintf(format, args...)
	if testing.Testing() {
		panic(text)
	}
	slog.Error(text)
}
