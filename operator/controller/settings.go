package controller

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hawserio/hawser/internal/textfile"
	"github.com/hawserio/hawser/operator/api/v1alpha1"
)

// Keys of a Secret with a certificate.
const (
	certKey = "tls.crt"
	keyKey  = "tls.key"
	caKey   = "ca.crt"
)

// given is what the Secrets of a Hawser contribute to its pods.
type given struct {
	configs       map[string]string // of configSecret and config
	configVersion string            // changes with configSecret
	hasCA         bool
	getsStoreKey  bool // from the Secret of the operator
}

// readSecrets reads and checks the Secrets of a Hawser.
func (r *hawserReconciler) readSecrets(ctx context.Context, h *v1alpha1.Hawser) (given, error) {
	g := given{configs: map[string]string{}}
	if name := h.Spec.ConfigSecret; name != "" {
		secret, err := r.secret(ctx, h.Namespace, name)
		if err != nil {
			return g, err
		}
		if secret[configFile] == nil {
			return g, problemf("WrongSecret", "Secret %q has no key %s. Add it, with broker configs as key=value lines", name, configFile)
		}
		if g.configs, err = textfile.Properties(secret[configFile]); err != nil {
			return g, problemf("WrongSecret", "%s of Secret %q is not a properties file: %v", configFile, name, err)
		}
		g.configVersion = digest(secret[configFile])
	}
	maps.Copy(g.configs, h.Spec.Config)
	if h.Spec.TLS != nil {
		secret, err := r.certificate(ctx, h, h.Spec.TLS.Secret)
		if name := h.Spec.TLS.ExternalSecret; err == nil && name != "" {
			_, err = r.certificate(ctx, h, name)
		}
		if err != nil {
			return g, err
		}
		g.hasCA = len(secret[caKey]) > 0
	}
	return g, checkConfigs(h, g.configs)
}

func (r *hawserReconciler) certificate(ctx context.Context, h *v1alpha1.Hawser, name string) (map[string][]byte, error) {
	secret, err := r.secret(ctx, h.Namespace, name)
	if err == nil && (len(secret[certKey]) == 0 || len(secret[keyKey]) == 0) {
		return nil, problemf("WrongSecret", "Secret %q needs the keys %s and %s. Add them", name, certKey, keyKey)
	}
	return secret, err
}

// checkConfigs refuses configs that the operator would override. Overriding a listener could turn its authentication off.
func checkConfigs(h *v1alpha1.Hawser, configs map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(listeners(h))) {
		if _, set := configs[name]; set {
			return problemf("ConflictingConfig", "the operator sets %s, because the Hawser has replicas, tls or securityProtocol. "+
				"Remove the config, and use securityProtocol and external", name)
		}
	}
	if _, set := configs["hawser.token"]; set {
		return problemf("ConflictingConfig", "the operator sets hawser.token. Remove the config, and put the token into Secret %q", tokenSecret(h))
	}
	if textfile.Trim(configs[httpProtocol]) == "SSL" && h.Spec.TLS == nil {
		return problemf("ConflictingConfig", "with %s=SSL, the probes and the operator cannot reach the broker. Remove the config, and set tls", httpProtocol)
	}
	if h.Spec.RackLabel != "" && !isCluster(h) {
		return problemf("ConflictingConfig", "rackLabel needs bucket and replicas. For one broker, remove it and set broker.rack in config")
	}
	return nil
}

const (
	// httpHosts is the broker config with the names under which clients may use the HTTP port without authentication.
	httpHosts    = "hawser.http.hosts"
	httpProtocol = "hawser.http.security.protocol"
)

// settings are the broker configs that the pod gets as flags, without those of its listeners.
func settings(h *v1alpha1.Hawser, g given) map[string]string {
	set := map[string]string{}
	maps.Copy(set, h.Spec.Config)
	name := httpService(h)
	set[httpHosts] = strings.Trim(set[httpHosts]+","+name+","+name+"."+h.Namespace+","+serviceHost(h, name), ",")
	if b := h.Spec.Bucket; b != nil {
		set["hawser.store.url"], set["hawser.metadata.endpoints"] = b.URL, strings.Join(b.Etcd, ",")
		// A part of the volume stays free for the rest of the data directory.
		size := sizeOr(b.CacheSize, defaultSize)
		set["hawser.store.cache.bytes"] = strconv.FormatInt(size.Value()*8/10, 10)
	}
	if g.getsStoreKey {
		set["hawser.store.key.file"] = storeKeyDir + "/" + storeKeyFile
	}
	unlessGiven := func(name, value string) {
		if _, has := g.configs[name]; !has {
			set[name] = value
		}
	}
	if isCluster(h) && textfile.Trim(g.configs["hawser.metadata.compaction.interval.ms"]) != "0" { // they need hawser to compact etcd
		unlessGiven("hawser.store.fast.acks.enable", "true")
	}
	if h.Spec.TLS == nil {
		return set
	}
	set["ssl.keystore.location"], set["hawser.ssl.key.location"], set[httpProtocol] = tlsDir+"/"+certKey, tlsDir+"/"+keyKey, "SSL"
	unlessGiven("listener.name.http.ssl.client.auth", "none") // probes have no certificate
	if h.Spec.TLS.ExternalSecret != "" {
		of := "listener.name.external."
		if h.Spec.External == nil {
			of = "listener.name.internal." // the only listener has the address of advertise
		}
		set[of+"ssl.keystore.location"], set[of+"hawser.ssl.key.location"] = externalDir+"/"+certKey, externalDir+"/"+keyKey
	}
	if g.hasCA {
		unlessGiven("ssl.truststore.location", tlsDir+"/"+caKey)
	}
	return set
}

// listeners are the configs of the listeners. They are empty if the Hawser has no field about them, so that its own configs count.
func listeners(h *v1alpha1.Hawser) map[string]string {
	if !isCluster(h) && h.Spec.TLS == nil && h.Spec.SecurityProtocol == "" {
		return nil
	}
	protocol := cmp.Or(h.Spec.SecurityProtocol, "PLAINTEXT")
	if h.Spec.TLS != nil {
		protocol = cmp.Or(h.Spec.SecurityProtocol, "SSL")
	}
	bound, protocols := fmt.Sprintf("INTERNAL://0.0.0.0:%d", kafkaPort), "INTERNAL:"+string(protocol)
	if e := h.Spec.External; e != nil {
		bound += fmt.Sprintf(",EXTERNAL://0.0.0.0:%d", externalPort)
		protocols += ",EXTERNAL:" + string(cmp.Or(e.SecurityProtocol, protocol))
	}
	return map[string]string{"listeners": bound, "listener.security.protocol.map": protocols, "inter.broker.listener.name": "INTERNAL",
		"advertised.listeners": internalListener(h, "$("+podVariable+")")}
}

// internalListener is the address of a pod for clients in Kubernetes, as advertised.listeners has it.
func internalListener(h *v1alpha1.Hawser, pod string) string {
	if !isCluster(h) {
		return "INTERNAL://" + advertised(h)
	}
	return fmt.Sprintf("INTERNAL://%s.%s:%d", pod, serviceHost(h, brokersService(h)), kafkaPort)
}

// argsOf is the command line of a broker.
func argsOf(h *v1alpha1.Hawser, g given) []string {
	args := []string{"serve", "--data", dataDir, "--http", fmt.Sprintf("0.0.0.0:%d", httpPort)}
	set := listeners(h)
	if set == nil {
		set = map[string]string{}
		args = append(args, "--kafka", fmt.Sprintf("0.0.0.0:%d", kafkaPort), "--advertise", advertised(h))
	}
	if isCluster(h) {
		args = append(args, "--node-id", "$("+idVariable+")")
	}
	if h.Spec.ConfigSecret != "" {
		args = append(args, "--config", configDir+"/"+configFile)
	}
	if needsPlacement(h) {
		args = append(args, "--wait-for-config", placementDir+"/"+configFile)
	}
	maps.Copy(set, escaped(settings(h, g)))
	return append(args, setFlags(set)...)
}

// escaped protects values from kubelet, which replaces $(NAME) and $$ in arguments and variables.
func escaped(values map[string]string) map[string]string {
	safe := map[string]string{}
	for name, value := range values {
		safe[name] = strings.ReplaceAll(value, "$", "$$")
	}
	return safe
}

func setFlags(set map[string]string) (args []string) {
	for _, name := range slices.Sorted(maps.Keys(set)) {
		args = append(args, "--set", name+"="+set[name])
	}
	return args
}
