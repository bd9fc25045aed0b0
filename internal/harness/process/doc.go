// Package process runs programs for tests and the playground, and stops them when their owner ends, even by SIGKILL. Start reading at Group.Start.
//
// A Group has a directory with a pid file for each of its processes. Its watchdog, a process of its own, reads from a pipe that the owner holds
// open. When the owner ends without stopping the group, the pipe is closed and the watchdog kills the processes. End does the same for a directory.
package process
