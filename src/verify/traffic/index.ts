/** The interface of the traffic that probes a cluster. */

export { Probe, type Proof } from './probe.ts'
