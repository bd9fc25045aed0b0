// Package harness has the packages that tests, benchmarks and the playground use to start and check Drover. No other program imports them.
package harness
