/** Test traffic and probes. */

export { ledgerCells, ledgerColumns } from '../traffic/ledger.ts'
export { Probe, type Proof } from '../traffic/probe.ts'
