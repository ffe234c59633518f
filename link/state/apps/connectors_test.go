package apps

import "testing"

func TestConnectorOf(t *testing.T) {
	t.Parallel()
	for key, want := range map[string]string{
		`["shop",{"server":"db"}]`: "shop", `{"schema":null,"payload":["files",{"filename":"a"}]}`: "files", `["shop",null]`: "shop",
		`["a\u001b[2J",{}]`: "", `["shop"]`: "", `[7,{}]`: "", `{"id":7}`: "", "order-7": "", "": "",
	} {
		if name, is := ConnectorOf([]byte(key)); is != (want != "") || is && name != want {
			t.Errorf("%s names %q: %v", key, name, is)
		}
	}
}
