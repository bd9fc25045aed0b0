package admission

var newRelease = newDesk
