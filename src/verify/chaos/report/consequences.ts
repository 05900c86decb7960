import type { JudgeName } from '../../check/check.ts'
import type { ChaosReport } from './report.ts'

const ofHistory: Readonly<Record<JudgeName, string>> = {
  loss: 'acknowledged messages did not arrive',
  duplicates: 'messages arrived twice',
  order: 'devices show messages in different orders',
  contiguity: 'devices lack messages in the middle of conversations',
  reassigned: 'different messages have the same number, so devices may show only one of them',
  phantoms: 'users received messages that were not sent',
  content: 'messages arrived with wrong content or times',
  recipients: 'users received messages from conversations of others',
  'session-log': 'acknowledged messages were replaced or moved in their conversation',
  reads: 'the history lacked messages',
  'read-state': 'the number of unread messages was wrong',
  presence: 'users were wrongly shown as online or offline',
  sequences: 'the same sequence number was used twice',
  ownership: 'two sets accepted messages for the same users',
  epochs: 'nodes used contradicting routing tables',
  terms: 'a replica returned to an earlier state',
  leaders: 'two replicas led the same group'
}
const others: Readonly<Record<string, string>> = {
  settled: 'devices or replicas were unreachable or not up to date at the end',
  serving: 'messages were not accepted at the end',
  delivery: 'connected devices received messages late',
  service: 'functions of the messenger did not work',
  processes: 'servers stopped unexpectedly'
}

/** What failed checks mean for users. Omits checks that say it themselves, such as time limits. */
export function consequences(failed: ChaosReport['checks']): string[] {
  const known: Readonly<Record<string, string | undefined>> = { ...others, ...ofHistory }
  return failed.flatMap(({ name }) => known[name] ?? [])
}
