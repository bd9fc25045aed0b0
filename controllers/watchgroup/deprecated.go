package watchgroup

// PolicyName is the name of the ValidatingAdmissionPolicy that protects the labels of Virtual Nodes.
//
// Deprecated: Install the policy with the chart. A program does not have to change it.
const PolicyName = policyName
