// Command workload is the program of all pods in test/nodes.
//
//	workload serve           answers HTTP requests on port 8080, after a slow start
//	workload ask SERVICE...  sends requests to Services of its namespace, and prints how many have failed
//	workload devices         is a DRA driver with simulated GPUs
//	workload exit            succeeds
package main

import (
	"fmt"
	"log"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"
)

func main() {
	switch strings.Join(os.Args[1:min(2, len(os.Args))], "") {
	case "serve":
		log.Fatal(serve())
	case "ask":
		var asking sync.WaitGroup
		for _, service := range os.Args[2:] {
			asking.Go(func() { ask(service) })
		}
		asking.Wait()
	case "devices":
		if err := runDriver(); err != nil {
			log.Fatal(err)
		}
	case "exit":
	default:
		log.Fatalf("arguments %q: must begin with serve, ask, devices or exit", os.Args[1:])
	}
}

// serve ends at once with SIGTERM, so only the readiness probe and the preStop hook protect its clients.
func serve() error {
	time.Sleep(3 * time.Second)
	server := http.Server{Addr: ":8080", ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})}
	return server.ListenAndServe()
}

// maxRequests lets the client stop by itself.
const maxRequests = 12_000

// ask sends ten requests a second, each on a new connection and without a retry. It starts to count with the first answer.
func ask(service string) {
	host := os.Getenv(strings.ToUpper(service) + "_SERVICE_HOST")
	if host == "" {
		log.Fatalf("service %q: there is none with this name", service)
	}
	client := http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	pace := time.Tick(100 * time.Millisecond)
	answered := 0
	failed := 0
	for i := range maxRequests {
		<-pace
		response, err := client.Get("http://" + host + ":8080")
		switch {
		case err == nil:
			_ = response.Body.Close()
			answered++
		case answered > 0:
			log.Print(service, ": ", err)
			failed++
		}
		if i%10 == 0 {
			fmt.Println(service, "answered", answered, "failed", failed)
		}
	}
}
