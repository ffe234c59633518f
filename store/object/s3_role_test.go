package object

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hawserio/hawser/auth/authtest"
)

func TestAProfileCanHaveARole(t *testing.T) {
	authtest.SetCloudless(t)
	t.Setenv("AWS_ENDPOINT_URL_STS", authtest.NewSTS(t))
	file := filepath.Join(t.TempDir(), "credentials")
	text := fmt.Sprintf("[user]\naws_access_key_id=%s\naws_secret_access_key=%s\n[mirror]\nrole_arn=%s\nsource_profile=user\nexternal_id=%s\n"+
		"[stranger]\nrole_arn=%[3]s\nsource_profile=user\n", authtest.UserKey, authtest.SecretOf(authtest.UserKey), authtest.Role, authtest.ExternalID)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for profile, want := range map[string]string{"user": authtest.UserKey, "mirror": authtest.RoleKey, "stranger": "not authorized"} {
		got, err := Location{Endpoint: "127.0.0.1:9000", Credentials: file, Profile: profile}.credentials().GetWithContext(nil)
		if !strings.Contains(fmt.Sprint(got.AccessKeyID, err), want) {
			t.Errorf("profile %s: %q, %v", profile, got.AccessKeyID, err)
		}
	}
}
