package app

import (
	"os"

	"github.com/spf13/cobra"
	logsapi "k8s.io/component-base/logs/api/v1"
	logsjson "k8s.io/component-base/logs/json"
	_ "k8s.io/component-base/logs/json/register" // --logging-format=json
	"k8s.io/klog/v2"
)

// applyLogFormat makes --logging-format=json apply to what is logged before kube-scheduler starts, which then sets its own logger.
func applyLogFormat(c *cobra.Command) {
	if c.Flag("logging-format").Value.String() != logsapi.JSONLogFormat {
		return
	}
	logger, _ := logsjson.NewJSONLogger(0, logsjson.AddNopSync(os.Stderr), nil, nil)
	klog.SetLogger(logger)
}
