import type { CallName, RequestOf } from '@ringset/control/interface'
import { clusterVersionOf, drainSubject } from '@ringset/routing-table'
import { keyIdOf } from '@ringset/routing-table/access'
import type { AuditLog } from '@ringset/services/records'

const groupName = (set: string): string => (set === '' ? 'the arbiters' : `set ${set}`)
const capital = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1)

/** The audit log titles of the calls that change the cluster. */
const titles: { readonly [Name in CallName]?: (request: RequestOf<Name>) => string } = {
  fillArchive: () => 'Write messages from a backup to the archive',
  takeArchive: () => 'Take over the archive',
  acceptArchiveLoss: () => 'Accept the loss of archived messages',
  resolveRefusedEvents: ({ sink, discard }) =>
    `${discard ? 'Discard' : 'Resend'} dead-lettered events of sink ${sink}`,
  replayEvents: ({ sink }) => `Replay the events of sink ${sink}`,
  openSnapshot: ({ set }) => `Read ${groupName(set)} for a backup`,
  recordExport: ({ set }) => `Export the abandoned history of ${groupName(set)}`,
  takeOver: () => 'Put the cluster into production',
  changeAccess: ({ change, sets, tenant }) => {
    if (change === 'signOut') return `Sign out all users${tenant ? ` of tenant ${tenant}` : ''}`
    if (tenant !== undefined) return `${capital(change)} tenant ${tenant}`
    return `${capital(change)} ${sets.map(groupName).join(', ') || 'the cluster'} for users`
  },
  readAccessRows: ({ set }) => `Read the revocations and accounts of ${groupName(set)}`,
  replayRevocations: () => 'Replay the revocations of an abandoned history',
  takeFileStore: () => 'Take over the file store',
  setTrace: ({ uid, forMs }) => (forMs > 0 ? `Trace ${uid}` : `Stop tracing ${uid}`),
  traceHops: ({ session }) => `Trace the hops of ${session}`,
  stop: ({ restart }) => (restart ? 'Restart the node' : 'Stop the node'),
  stopIfSafe: ({ restart }) => (restart ? 'Restart the node' : 'Stop the node'),
  transferLeadership: ({ set }) => `Change the leader of ${groupName(set)}`,
  changeReplica: ({ set, replica, change }) =>
    `${capital(change)} replica ${replica} of ${groupName(set)}`,
  eraseReplica: ({ set }) => `Delete the data of a former replica of ${groupName(set)}`,
  recoverArbiters: () => 'Recover the arbiters',
  resumeSets: ({ sets }) =>
    `Resume ${sets.map(set => `set ${set.setId} from replica ${set.replicaId}`).join(', ')}`,
  serveUnchecked: ({ set }) => `Let set ${set} serve without a check of its data`,
  drainTransfer: ({ transfer }) => `Drain gateway ${transfer}`,
  undrainTransfer: ({ transfer }) => `Undrain gateway ${transfer}`,
  drainZone: ({ zone }) => `Drain ${drainSubject(zone)}`,
  undrainZone: ({ zone }) => `Undrain ${drainSubject(zone)}`,
  permitLevel: ({ level }) => `Finalize the upgrade to version ${clusterVersionOf(level)}`,
  moveSlots: ({ to }) => `Move slots to ${to}`,
  abortMoves: () => 'Abort slot moves',
  changeSet: ({ set, change }) => `${capital(change)} set ${set}`,
  addPin: ({ uid, tenant, set }) => `Pin ${uid || tenant} to ${set}`,
  removePin: ({ uid, tenant }) => `Remove the pin of ${uid || tenant}`,
  changeTenant: ({ change, tenant, prefix, sets }) =>
    change === 'separate'
      ? `Declare the tenant separator ${prefix}`
      : `${capital(change)} tenant ${tenant}${sets.length > 0 ? ` in ${sets.join(', ')}` : ''}`,
  setGrey: ({ version }) => `Roll out version ${version} to some users`,
  setStableVersions: ({ versions: [first] }) =>
    first?.version ? `Make ${first.version} the stable handler version` : 'Forget handlers',
  undoGrey: ({ version }) => `End the canary release of ${version || 'all versions'}`,
  changeSettings: ({ set, unset, restoreVersion }) =>
    restoreVersion === undefined
      ? `Change ${[...Object.keys(set), ...unset].join(', ')}`
      : `Restore version ${restoreVersion} of the settings`,
  setApiKeyScopes: ({ name, scopes }) => `Give the API key ${name} the scopes ${scopes.join(', ')}`,
  addApiKey: ({ name }) => `Create the API key ${name}`,
  revokeApiKey: ({ hash }) => `Revoke the API key with the id ${keyIdOf(hash)}`,
  changeCreation: ({ change, kind, name, state }) =>
    change === 'assign' ? `Assign the ${kind} ${name}` : `Make the ${kind} ${name} ${state}`,
  revokeLeakedKey: ({ name, id }) => `Revoke the API key ${name} with the id ${id} as leaked`
}

/** The calls that a single command makes many times. */
const inSteps: readonly CallName[] = [
  'moveSlots',
  'readAccessRows',
  'replayRevocations',
  'traceHops',
  'fillArchive',
  'takeArchive',
  'acceptArchiveLoss'
]
const repeatMs = 10_000

/** Audits the changes made through this node with an admin credential. */
export function auditCalls(
  audit: AuditLog,
  node: string
): (name: CallName, request: never, actor: string) => void {
  let last = { key: '', atMs: 0 }
  return (name, request, actor) => {
    const title = titles[name]?.(request)
    if (title === undefined) return
    const call = { key: `${actor}\n${title}`, atMs: performance.now() }
    const isRepeated =
      inSteps.includes(name) && call.key === last.key && call.atMs - last.atMs < repeatMs
    last = call
    if (isRepeated) return
    void audit.write({ ...audit.begin({ actor, via: 'control', node, title }), state: 'done' })
  }
}
