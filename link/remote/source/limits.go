package source

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hawserio/hawser/config"
)

// Limits lists the files and AWS identities of the machine that links may use. * stands for all. Allowed has those that are off by default.
type Limits struct {
	Files []string // hawser.link.files
	AWS   []string // hawser.link.aws.identities
}

// Check returns an error if a connection would use anything else.
func (l *Limits) Check(s Security) error {
	options := loginOptions(s.JAAS)
	err := l.checkFiles(append(filesOf(options), s.KeyStore.Location, s.KeyStore.KeyLocation, s.TrustStore.Location, s.Kerberos.Config)...)
	if _, withSASL, _ := s.protocol(); err == nil && withSASL && s.usesAWS() {
		err = l.checkAWS(options)
	}
	return err
}

// CheckConfigs returns an error if link configs name another file. It opens none, so its error does not tell what the machine has. It may be
// called on nil.
func (l *Limits) CheckConfigs(configs map[string]string) error {
	if l == nil {
		return nil
	}
	paths := filesOf(configs)
	for name, value := range configs {
		if strings.HasSuffix(name, "sasl.jaas.config") {
			paths = append(paths, filesOf(loginOptions(value))...)
		}
	}
	return l.checkFiles(paths...)
}

// Change has the configs of a link after a change, and those of them that are new.
type Change struct{ All, New map[string]string }

// CheckChange returns an error if a change would let a link use another file or AWS identity.
func (l *Limits) CheckChange(change Change) error {
	if err := l.CheckConfigs(change.New); err != nil {
		return err
	}
	for name := range change.New {
		prefix, _, isOfSASL := strings.Cut(name, "sasl.")
		if protocol, is := strings.CutSuffix(name, "security.protocol"); is {
			prefix, isOfSASL = protocol, true
		}
		login := Security{Mechanism: strings.TrimSpace(change.All[prefix+"sasl.mechanism"])}
		login.OAuth.Vendor = config.TokenVendor(config.Link.Values(change.All))
		if !isOfSASL || !login.usesAWS() {
			continue
		}
		if err := l.checkAWS(loginOptions(change.All[prefix+"sasl.jaas.config"])); err != nil {
			return err
		}
	}
	return nil
}

func loginOptions(jaas string) map[string]string {
	login, err := config.ParseJAAS(jaas)
	if err != nil {
		return nil // no login can use it
	}
	return login.Options
}

// filesOf returns the paths in link configs, or in the options of a login module.
func filesOf(values map[string]string) (paths []string) {
	for name, value := range values {
		switch {
		case name == "keyTab":
			paths = append(paths, strings.TrimPrefix(value, "file:"))
		case strings.HasSuffix(name, ".location"), strings.HasSuffix(name, "sasl.kerberos.config.file"):
			paths = append(paths, value)
		}
	}
	return paths
}

func (l *Limits) checkFiles(paths ...string) error {
	for _, path := range paths {
		// After a symbolic link, ".." can lead anywhere.
		direct := !slices.Contains(strings.Split(path, "/"), "..")
		covers := func(listed string) bool {
			below, err := filepath.Rel(listed, path)
			return listed == "*" || direct && filepath.IsAbs(listed) && err == nil && filepath.IsLocal(below)
		}
		if path != "" && !slices.ContainsFunc(l.Files, covers) {
			return fmt.Errorf("links may not use the file %s. Add it or its directory to the broker config hawser.link.files", path)
		}
	}
	return nil
}

func (l *Limits) checkAWS(options map[string]string) error {
	profile, role := options["awsProfileName"], options["awsRoleArn"]
	switch {
	case role == "":
		profile = cmp.Or(profile, "default")
	case options["awsRoleAccessKeyId"] != "":
		role = "" // the link assumes it with its own keys
	}
	for _, identity := range []string{profile, role} {
		if identity != "" && !slices.Contains(l.AWS, "*") && !slices.Contains(l.AWS, identity) {
			return fmt.Errorf("links may not use the AWS identity %q of this machine. Add it to the broker config hawser.link.aws.identities", identity)
		}
	}
	return nil
}
