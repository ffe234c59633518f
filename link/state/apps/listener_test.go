package apps

import "testing"

func TestTheBootstrapAddressAsksForNoLessThanTheSource(t *testing.T) {
	internal, open := Listener{"INTERNAL", "PLAINTEXT", false, true}, Listener{Name: "OPEN", Protocol: "PLAINTEXT"}
	sasl, bare := Listener{Name: "SASL", Protocol: "SASL_SSL"}, Listener{Name: "BARE", Protocol: "SASL_PLAINTEXT"}
	tls, mutual := Listener{Name: "TLS", Protocol: "SSL"}, Listener{Name: "MUTUAL", Protocol: "SSL", Certificate: true}
	for name, c := range map[string]struct {
		source    Entrance
		listeners []Listener
		want      string
	}{
		"the same protocol":         {Entrance{sasl, true, ""}, []Listener{internal, bare, sasl}, "SASL"},
		"no such protocol":          {Entrance{sasl, true, ""}, []Listener{internal, bare}, ""},
		"not that of brokers":       {Entrance{open, true, ""}, []Listener{internal, open, sasl}, "OPEN"},
		"the only one":              {Entrance{open, true, ""}, []Listener{internal}, "INTERNAL"},
		"certificates":              {Entrance{mutual, true, ""}, []Listener{tls, mutual}, "MUTUAL"},
		"none asks for one":         {Entrance{mutual, true, ""}, []Listener{tls}, ""},
		"only the link has one":     {Entrance{mutual, true, "tls"}, []Listener{tls}, "TLS"},
		"no certificates":           {Entrance{tls, true, ""}, []Listener{mutual, tls}, "TLS"},
		"a wrong name":              {Entrance{sasl, true, "OPEN"}, []Listener{open, sasl}, ""},
		"unknown":                   {Entrance{}, []Listener{open, tls, bare, sasl}, "SASL"},
		"unknown, the link logs in": {Entrance{Link: sasl}, []Listener{open}, ""},
		"unknown, with a name":      {Entrance{Link: sasl, Named: "OPEN"}, []Listener{open, sasl}, "OPEN"},
	} {
		if got, err := c.source.Choose(c.listeners); got != c.want || (err != nil) != (got == "") {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}
