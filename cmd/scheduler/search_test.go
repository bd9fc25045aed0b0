package main

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"

	programs "github.com/drover-sh/drover/internal/harness/process"
)

func TestOnlyAProfileWithAPluginOfDroverUsesItsSearch(t *testing.T) {
	c, ns := newClient(t)
	for _, name := range []string{"search-a", "search-b", "search-c"} {
		addNode(t, c, name, "2")
	}
	port, err := programs.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	plainProfile := "- schedulerName: plain\n  plugins: {queueSort: {disabled: [{name: PrioritySort}], enabled: [{name: UntriedFirst}]}}\n"
	p := startScheduler(t, configFile(t, "manifests/chart/config/scheduler.yaml", "profiles:\n", "profiles:\n"+plainProfile),
		"--bind-address=127.0.0.1", fmt.Sprint("--secure-port=", port), "--authorization-always-allow-paths=/metrics,/configz", "--authentication-skip-lookup")
	defer p.stop(t)
	// The metric counts the calls through the framework. Drover's search makes only one, for the chosen node.
	for profile, calls := range map[string]int{"drover-scheduler": 1, "plain": 3} {
		created := pod(ns, profile, "100m")
		created.Spec.SchedulerName = profile
		create(t, c, created)
		waitForPods(t, c, p, ns, profile, 1)
		want := fmt.Sprintf("scheduler_plugin_evaluation_total{extension_point=\"Filter\",plugin=\"NodeResourcesFit\",profile=%q} %d\n", profile, calls)
		if metrics := readPage(t, port, "/metrics"); !strings.Contains(metrics, want) {
			t.Errorf("the metrics lack %s", want)
		}
	}
	if config := readPage(t, port, "/configz"); !strings.Contains(config, "PodTopologySpread") || strings.Contains(config, "Indexed") {
		t.Errorf("/configz should show the configuration without the plugins of the index:\n%s", config)
	}
}

func readPage(t *testing.T, port int, path string) string {
	t.Helper()
	web := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}}
	response, err := web.Get(fmt.Sprint("https://127.0.0.1:", port, path))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(page)
}

func TestTheWrittenConfigurationLacksThePluginsOfTheIndex(t *testing.T) {
	file := configFile(t, "manifests/chart/config/scheduler.yaml")
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), self, "--config="+file, "--secure-port=0", "--write-config-to="+file+".out")
	cmd.Env = append(os.Environ(), asScheduler+"=1")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	written, err := os.ReadFile(file + ".out")
	if err != nil || !strings.Contains(string(written), "name: PodTopologySpread") || strings.Contains(string(written), "Indexed") {
		t.Errorf("got error %v and this configuration:\n%s", err, written)
	}
}
