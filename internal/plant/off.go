//go:build !plant

// Package plant injects the faults that tests must find. With the build tag plant, the fault in HAWSER_PLANT is on. In other builds,
// the compiler removes it. Pure packages may use it.
package plant

// On reports whether a fault is planted.
func On(string) bool { return false }
