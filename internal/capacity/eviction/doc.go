// Package eviction says what it means to evict a pod: whether the pod has to stay when its node would be removed only to save money, how
// much its eviction weighs, and whether a successor can start before it stops. The roll-up, the drain, the scheduler and kubectl all ask
// here, so that they agree. The package never reads from the API server, and never evicts. Start reading at Pod and its method Stays.
package eviction
