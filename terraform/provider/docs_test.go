package provider

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/datasource"
	framework "github.com/hashicorp/terraform-plugin-framework/provider"
	"github.com/hashicorp/terraform-plugin-framework/resource"
)

var rewrite = flag.Bool("rewrite", false, "write the pages in docs")

// attribute is the common part of the schemas of providers, resources and data sources.
type attribute interface {
	GetType() attr.Type
	GetMarkdownDescription() string
	IsRequired() bool
	IsOptional() bool
	IsSensitive() bool
	IsWriteOnly() bool
}

// ids are the ids of `terraform import`.
var ids = map[string]string{"hawser_link": "prod", "hawser_mirror_topic": "prod/orders", "hawser_topic": "orders",
	"hawser_acl": "'User:billing|TOPIC|orders'"}

// examples are resources as users write them.
var examples = map[string]string{
	"hawser": "provider \"hawser\" {\n  url  = \"http://broker-1:8090\"\n  user = \"admin\" # the password is in HAWSER_REST_PASSWORD\n}",
	"hawser_link": "resource \"hawser_link\" \"prod\" {\n  name    = \"prod\"\n  configs = { \"bootstrap.servers\" = \"broker-1.example:9094\", \"security.protocol\" = \"SASL_SSL\", " +
		"\"sasl.mechanism\" = \"PLAIN\" }\n  secrets = { \"sasl.jaas.config\" = var.jaas }\n}",
	"hawser_mirror_topic": "resource \"hawser_mirror_topic\" \"orders\" {\n  topic = \"orders\"\n  link  = hawser_link.prod.name\n}",
	"hawser_topic":        "resource \"hawser_topic\" \"orders\" {\n  name       = \"orders\"\n  partitions = 12\n  configs    = { \"retention.ms\" = \"604800000\" }\n}",
	"hawser_acl": "resource \"hawser_acl\" \"billing\" {\n  principal     = \"User:billing\"\n  resource_type = \"TOPIC\"\n  resource_name = \"orders\"\n  " +
		"operations    = [\"READ\", \"DESCRIBE\"]\n}",
}

func kindOf(t attr.Type) string {
	name := t.String()
	for _, kind := range []struct{ part, words string }{{"MapType", "map of strings"}, {"SetType", "set of strings"}, {"ListType", "list of strings"},
		{"Int", "number"}, {"BoolType", "boolean"}} {
		if strings.Contains(name, kind.part) {
			return kind.words
		}
	}
	return "string"
}

func page[A attribute](title, about, example, id string, attributes map[string]A) string {
	var b strings.Builder
	fmt.Fprintf(&b, "# %s\n\n%s\n", title, about)
	if example != "" {
		fmt.Fprintf(&b, "\n```terraform\n%s\n```\n", example)
	}
	rank := func(a A) int {
		switch {
		case a.IsRequired():
			return 0
		case a.IsOptional():
			return 1
		}
		return 2
	}
	names := slices.SortedFunc(maps.Keys(attributes), func(a, b string) int {
		return cmp.Or(cmp.Compare(rank(attributes[a]), rank(attributes[b])), cmp.Compare(a, b))
	})
	b.WriteString("\n| attribute | type | use | description |\n|---|---|---|---|\n")
	for _, name := range names {
		a := attributes[name]
		use := []string{"required", "optional", "read-only"}[rank(a)]
		if a.IsWriteOnly() {
			use += ", write-only"
		} else if a.IsSensitive() {
			use += ", sensitive"
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", name, kindOf(a.GetType()), use, a.GetMarkdownDescription())
	}
	if id != "" {
		fmt.Fprintf(&b, "\nImport an existing one:\n\n```\nterraform import %s.NAME %s\n```\n", title, id)
	}
	return b.String()
}

// TestDocs compares the pages of the Terraform registry with the schemas.
func TestDocs(t *testing.T) {
	ctx, p := t.Context(), New("test")()
	var schema framework.SchemaResponse
	p.Schema(ctx, framework.SchemaRequest{}, &schema)
	pages := map[string]string{"index.md": page("hawser provider", schema.Schema.MarkdownDescription+
		" The examples are in [examples](../examples), and [docs/terraform.md](../../docs/terraform.md) explains how to install it.",
		examples["hawser"], "", schema.Schema.Attributes)}
	for _, make := range p.Resources(ctx) {
		r := make()
		var named resource.MetadataResponse
		var schema resource.SchemaResponse
		r.Metadata(ctx, resource.MetadataRequest{}, &named)
		r.Schema(ctx, resource.SchemaRequest{}, &schema)
		if diags := schema.Schema.ValidateImplementation(ctx); diags.HasError() {
			t.Errorf("%s: %v", named.TypeName, diags)
		}
		pages["resources/"+strings.TrimPrefix(named.TypeName, "hawser_")+".md"] = page(named.TypeName, schema.Schema.MarkdownDescription, examples[named.TypeName],
			ids[named.TypeName], schema.Schema.Attributes)
	}
	for _, make := range p.DataSources(ctx) {
		d := make()
		var named datasource.MetadataResponse
		var schema datasource.SchemaResponse
		d.Metadata(ctx, datasource.MetadataRequest{}, &named)
		d.Schema(ctx, datasource.SchemaRequest{}, &schema)
		pages["data-sources/"+strings.TrimPrefix(named.TypeName, "hawser_")+".md"] = page(named.TypeName, schema.Schema.MarkdownDescription, "", "",
			schema.Schema.Attributes)
	}
	for name, want := range pages {
		file := filepath.Join("..", "docs", name)
		if *rewrite {
			if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if got, err := os.ReadFile(file); err != nil || string(got) != want {
			t.Errorf("%s is outdated (%v). Run: go test ./provider -run Docs -rewrite", file, err)
		}
	}
}
