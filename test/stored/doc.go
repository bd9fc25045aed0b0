// Package stored tests that today's programs read what the releases have stored or accepted: configuration files, objects of the CRDs,
// Nodes, and marks. Packages in autoscaler, queue and kueue read the other fixtures in testdata. README.md says how they are made.
package stored
