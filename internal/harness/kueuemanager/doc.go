// Package kueuemanager runs the Kueue manager as a process outside of the cluster, for tests and the playground. Start reading at Start.
package kueuemanager
