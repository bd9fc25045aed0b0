package engine

// File is a file that the autoscaler reads again when it changes.
type File string

// The files. Their names are values of a metric's label.
const (
	ConfigurationFile File = "configuration"
	OfferingsFile     File = "offerings"
)

// Files lists all values of File.
var Files = []File{ConfigurationFile, OfferingsFile}
