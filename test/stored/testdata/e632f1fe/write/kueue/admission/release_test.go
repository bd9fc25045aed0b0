package admission

var newRelease = newMemoryPass
