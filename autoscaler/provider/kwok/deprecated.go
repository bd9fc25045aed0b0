package kwok

import fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"

// LabelMachine marks the provider's Nodes. Its value is the machine's id.
//
// Deprecated: Use fleetv1alpha1.LabelProvisioned.
const LabelMachine = fleetv1alpha1.LabelProvisioned
