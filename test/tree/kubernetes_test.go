package tree_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// crdField is the schema of a field in a CustomResourceDefinition.
type crdField struct {
	Type, Description string
	Enum, Required    []string
	Default           any
	Properties        map[string]crdField
}

const fieldsIntro = `# Kubernetes fields

<!-- Generated from operator/chart/hawser-operator/crds by TestKubernetesFieldsPage. -->

This page lists the fields of the operator's resources. [Run hawser on Kubernetes](kubernetes.md) shows how to use them.
`

// TestKubernetesFieldsPage writes docs/kubernetes-fields.md from the resource definitions, whose texts are the comments in operator/api.
func TestKubernetesFieldsPage(t *testing.T) {
	t.Chdir(root)
	var page strings.Builder
	page.WriteString(fieldsIntro)
	for _, plural := range []string{"hawsers", "clusterlinks", "mirrortopics"} {
		var crd struct {
			Spec struct {
				Names    struct{ Kind string }
				Versions []struct {
					Schema struct {
						Root crdField `yaml:"openAPIV3Schema"`
					}
				}
			}
		}
		readYAML(t, "operator/chart/hawser-operator/crds/hawser.io_"+plural+".yaml", &crd)
		resource := crd.Spec.Versions[0].Schema.Root
		fmt.Fprintf(&page, "\n## %s\n\n%s\n\n| Field | Type | Meaning |\n|---|---|---|\n", crd.Spec.Names.Kind, oneLine(resource.Description))
		writeFields(&page, "spec", resource.Properties["spec"])
		writeFields(&page, "status", resource.Properties["status"])
	}
	generated(t, "docs/kubernetes-fields.md", page.String())
}

// writeFields writes a row for each field below path. It leaves out the inner fields of Kubernetes' own types.
func writeFields(page *strings.Builder, path string, parent crdField) {
	for _, name := range slices.Sorted(maps.Keys(parent.Properties)) {
		field := parent.Properties[name]
		kind, meaning := field.Type, oneLine(field.Description)
		if len(field.Enum) > 0 {
			kind = "`" + strings.Join(field.Enum, "`, `") + "`"
		} else if kind == "" {
			kind = "quantity"
		}
		if slices.Contains(parent.Required, name) {
			kind += " (required)"
		}
		if value, is := field.Default.(string); is && !strings.Contains(meaning, "Default:") {
			meaning += " Default: " + value + "."
		}
		ofKubernetes := path == "spec.pod" || name == "resources" || name == "conditions"
		if ofKubernetes && meaning == "" {
			meaning = "As in Kubernetes."
		}
		fmt.Fprintf(page, "| `%s.%s` | %s | %s |\n", path, name, kind, meaning)
		if !ofKubernetes {
			writeFields(page, path+"."+name, field)
		}
	}
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }
