package controlplane

import (
	"fmt"
	"strings"
	"time"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
)

// InstallSchemalessCRDs installs a CRD for each kind, and waits until the API server serves it. The CRDs accept any fields, and have a status
// subresource. The name of each resource is its kind in lower case, followed by "s".
func (cp *ControlPlane) InstallSchemalessCRDs(scope apiextensionsv1.ResourceScope, kinds ...schema.GroupVersionKind) error {
	options := envtest.CRDInstallOptions{MaxTime: time.Minute}
	for _, kind := range kinds {
		options.CRDs = append(options.CRDs, schemalessCRD(scope, kind))
	}
	if _, err := envtest.InstallCRDs(cp.Config(), options); err != nil {
		return fmt.Errorf("installing the CRDs of %v: %w", kinds, err)
	}
	return nil
}

func schemalessCRD(scope apiextensionsv1.ResourceScope, kind schema.GroupVersionKind) *apiextensionsv1.CustomResourceDefinition {
	plural := strings.ToLower(kind.Kind) + "s"
	anyFields := &apiextensionsv1.JSONSchemaProps{Type: "object", XPreserveUnknownFields: new(true)}
	return &apiextensionsv1.CustomResourceDefinition{
		ObjectMeta: metav1.ObjectMeta{Name: plural + "." + kind.Group},
		Spec: apiextensionsv1.CustomResourceDefinitionSpec{
			Group: kind.Group,
			Scope: scope,
			Names: apiextensionsv1.CustomResourceDefinitionNames{Kind: kind.Kind, Plural: plural},
			Versions: []apiextensionsv1.CustomResourceDefinitionVersion{{
				Name:         kind.Version,
				Served:       true,
				Storage:      true,
				Schema:       &apiextensionsv1.CustomResourceValidation{OpenAPIV3Schema: anyFields},
				Subresources: &apiextensionsv1.CustomResourceSubresources{Status: &apiextensionsv1.CustomResourceSubresourceStatus{}},
			}},
		},
	}
}
