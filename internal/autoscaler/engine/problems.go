package engine

import (
	"fmt"
	"strings"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/autoscaler/engine/lifecycle"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
)

// SetFileError records why the autoscaler ignores a changed file, and tells the clusters. err is nil if the file is valid again.
func (e *Engine) SetFileError(file File, err error) {
	e.fileErrors[file] = err
	for _, c := range e.clusters {
		c.SchedulePublish()
	}
}

// Ignores reports whether the autoscaler ignores a changed file.
func (e *Engine) Ignores(file File) bool { return e.fileErrors[file] != nil }

// mayQuoteErrors reports whether a cluster's feed may have the errors of the provider and of files in their own words. They may have
// credentials for the whole fleet, or name other clusters. So an autoscaler with several clusters only logs them.
func (e *Engine) mayQuoteErrors(clusterID string) bool { return !e.sharesStock(clusterID) }

// addProblems tells a cluster what fails at the provider, and which files are ignored.
func (e *Engine) addProblems(out *fleetpb.FeedState, c *cluster) {
	quotes := e.mayQuoteErrors(c.ID)
	public, private := c.providerError()
	out.ProviderError = public
	if quotes {
		out.PrivateProviderError = private
	}
	var ignored []string
	for _, file := range Files {
		if !e.Ignores(file) {
			continue
		}
		why := "its log has the error"
		if quotes {
			why = lifecycle.Shorten(e.fileErrors[file].Error())
		}
		ignored = append(ignored, fmt.Sprintf("it ignores its changed %s file, and uses the last valid one: %s", file, why))
	}
	out.IgnoredFiles = strings.Join(ignored, "; ")
}

// providerError says what fails at the provider, or that there is none. Only private quotes the provider.
func (c *cluster) providerError() (public, private string) {
	switch {
	case c.awaitsProvider():
		machines := c.machines.Count((*machine.Machine).UsesStock)
		return fmt.Sprintf("%s. Machines of an earlier provider: %d. They stay as they are until it is set up again", noProviderReason, machines), ""
	case c.NoProvider:
		return noProviderReason, ""
	}
	return c.machines.ProviderError()
}
