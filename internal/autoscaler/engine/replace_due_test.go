package engine

import (
	"strings"
	"testing"
)

func TestTenantsReadOnlyTemplatesThatAreNames(t *testing.T) {
	for template, isShown := range map[string]bool{"image-1.2": true, "https://example.com/image?token=a": false, "exit status 1": false} {
		for _, text := range []string{describeTemplateChange(template, "v2"), describeTemplateChange("v1", template)} {
			if strings.Contains(text, template) != isShown {
				t.Errorf("for %q, tenants read %q", template, text)
			}
		}
	}
}
