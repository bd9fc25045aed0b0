package kueuemanager

// LogFile returns the file with Kueue's output. Package kueuetest exports it.
//
// Deprecated: Use the directory logs in Options.Dir.
func (m *Manager) LogFile() string { return m.group.LogFile("kueue") }
