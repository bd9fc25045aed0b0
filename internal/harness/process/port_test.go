package process_test

import (
	"fmt"
	"os"
	"os/exec"
	"testing"

	"github.com/drover-sh/drover/internal/harness/process"
)

// portsEnv makes this test binary choose ports and print them until its standard input ends.
const portsEnv = "DROVER_TEST_PORTS"

// portsPerProcess makes a collision almost certain if two processes choose independently from 10,000 ports.
const portsPerProcess = 500

func printPorts() {
	for range portsPerProcess {
		port, err := process.FreePort()
		if err != nil {
			panic(err)
		}
		fmt.Println(port)
	}
	fmt.Println("done")
	_, _ = os.Stdin.Read(make([]byte, 1))
}

func TestFreePortReturnsEachPortOnce(t *testing.T) {
	other := exec.Command(os.Args[0])
	other.Env = append(os.Environ(), portsEnv+"=1")
	hold, err := other.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := other.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := other.Start(); err != nil {
		t.Fatal(err)
	}
	own := map[string]bool{}
	for range portsPerProcess {
		port, err := process.FreePort()
		if err != nil {
			t.Fatal(err)
		}
		if port >= 32768 {
			t.Fatalf("port %d is an ephemeral port", port)
		}
		if own[fmt.Sprint(port)] {
			t.Errorf("port %d was returned twice", port)
		}
		own[fmt.Sprint(port)] = true
	}
	theirs := 0
	for word := ""; ; theirs++ {
		if _, err := fmt.Fscan(out, &word); err != nil {
			t.Fatal(err)
		}
		if word == "done" {
			break
		}
		if own[word] {
			t.Errorf("port %s was returned in two processes", word)
		}
	}
	if theirs != portsPerProcess {
		t.Errorf("the other process chose %d ports, want %d", theirs, portsPerProcess)
	}
	_ = hold.Close()
	if err := other.Wait(); err != nil {
		t.Error(err)
	}
}
