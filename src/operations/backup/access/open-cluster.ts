import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { getOrInsert } from '@ringset/core/base/collections/lookup.ts'
import { isFinalRefusal, RingsetError } from '@ringset/core/base/errors.ts'
import type { Revocation } from '@ringset/core/protocol/records/revocations.ts'
import { hasSlot, isClosed } from '@ringset/core/protocol/table/access/access-rules.ts'
import { familyOf } from '@ringset/core/protocol/table/lineage.ts'
import { ownersOf } from '@ringset/core/protocol/table/runs.ts'
import type { RoutingTable } from '@ringset/core/protocol/table/table.ts'
import { ArbiterCalls, operatorTimeoutMs } from '@ringset/server/services/control/arbiter-calls.ts'
import type { ClusterControl } from '@ringset/server/services/control/cluster-control.ts'
import { SettingsOperator } from '../../operators/settings-operator.ts'
import { repeated } from '../cut.ts'
import { type ClusterState, readBackup, readRunning } from './cluster-state.ts'
import { Comparison } from './comparison.ts'
import { nodeFoldersIn, readNodeFolders, tableOfFolders } from './node-folders.ts'
import {
  type FeatureAccess,
  type OpeningPlan,
  type PasswordReset,
  planOpening
} from './opening-plan.ts'

/** A node executes this many steps in one call. */
const stepsPerCall = 50
const pollMs = 200

export interface OpenOptions {
  readonly features: readonly { access?(): Promise<FeatureAccess> }[]
  /** What survives of the abandoned history: running clusters, backups and folders of nodes. */
  readonly newer?: readonly (ClusterControl | string)[] | undefined
  /** Omits what is known to have happened after this time of the wall clock. */
  readonly untilMs?: number | undefined
  readonly resetPasswords?: PasswordReset | undefined
  /** Treats an open cluster as closed. The run then closes it first. */
  readonly isRepeated?: boolean | undefined
  /** Opens even if the cluster refuses some revocations, as a full list of bans does. */
  readonly skipsRefused?: boolean | undefined
  readonly onProgress?: ((text: string) => void) | undefined
}

export interface Opening extends OpeningPlan {
  /** The routing table with the closure. */
  readonly table: RoutingTable
  readonly sources: readonly Pick<ClusterState, 'source' | 'atMs' | 'isComplete'>[]
  /**
   * The closure ends last, so after a failure the opening can be planned and run again.
   * @returns the refused revocations. Without `skipsRefused`, they cause the error USAGE.
   */
  run(): Promise<string[]>
}

/**
 * Plans how a closed cluster or its closed slots can admit users again, and changes nothing.
 * Rejects with USAGE, WRONG_CLUSTER, SET_UNAVAILABLE, and the errors of backups and of storage.
 * @returns undefined if nothing is closed.
 */
export async function prepareOpening(
  control: ClusterControl,
  options: OpenOptions
): Promise<Opening | undefined> {
  const { untilMs, resetPasswords, onProgress = () => {} } = options
  const arbiters = new ArbiterCalls(control, operatorTimeoutMs)
  const found = await arbiters.table()
  if (found.closure === undefined && !options.isRepeated) return undefined
  onProgress('reading the data')
  const newer = await readNewer(options.newer ?? [])
  // If the cluster has gone back on copies of its own folders, the time of those is unknown.
  const isRolledBack = newer.some(({ table }) => table.clusterId === found.clusterId)
  const sinceMs = isRolledBack ? undefined : found.origin?.backupAtMs
  const assumed = options.isRepeated &&
    !isClosed(found) && {
      closure: { sinceMs: found.closure ? undefined : sinceMs, epoch: found.epoch }
    }
  const known = { ...found, ...assumed }
  for (const state of newer) mustBeNewer(state, known, options)
  const recalled = new Set(
    newer.flatMap(({ sets }) => [...sets.values()].flatMap(set => [...set.recalls.keys()]))
  )
  const read = async () => {
    const state = await readRunning(control, recalled)
    return withAllClosedSlots({ ...state, table: { ...state.table, ...assumed } })
  }
  const present = await repeated(read, ['SET_UNAVAILABLE'], undefined)
  const { table } = present
  if (table.closure === undefined) return undefined
  const { settings } = await new SettingsOperator(control).get()
  const comparison = new Comparison(present, newer, untilMs)
  const plan = planOpening(
    comparison,
    new Map(settings.map(({ name, value }) => [name, value])),
    await Promise.all(options.features.flatMap(feature => feature.access?.() ?? [])),
    resetPasswords
  )
  const sources = comparison.newer.map(({ source, atMs, isComplete }) => ({
    source,
    atMs,
    isComplete
  }))
  const close = async (): Promise<RoutingTable> => {
    const { epoch } = await arbiters.ask(({ calls }) =>
      calls.changeAccess({ change: 'close', sets: [], sinceMs })
    )
    await arbiters.spread(epoch)
    return await arbiters.table(epoch)
  }
  const run = async (): Promise<string[]> => {
    const { closure } = assumed ? await close() : table
    return await open(control, plan, closure!.epoch, options)
  }
  return { ...plan, table, sources, run }
}

async function readNewer(sources: readonly (ClusterControl | string)[]): Promise<ClusterState[]> {
  const states: ClusterState[] = []
  const foldersByCluster = new Map<string, string[]>()
  for (const source of sources) {
    if (typeof source !== 'string') states.push(await readRunning(source))
    else if (existsSync(join(source, 'manifest.json'))) states.push(await readBackup(source))
    else {
      const found = nodeFoldersIn(source)
      if (found.length === 0)
        throw new RingsetError('USAGE', `${source} is no backup, and has no folders of nodes`)
      const clusterId = tableOfFolders(found)?.clusterId ?? ''
      getOrInsert(foldersByCluster, clusterId, () => []).push(...found)
    }
  }
  // A folder without a routing table can be assigned only if the others are of one cluster.
  const unassigned = foldersByCluster.get('')
  const isAssignable = foldersByCluster.size === 2 && foldersByCluster.delete('')
  for (const folders of foldersByCluster.values())
    states.push(...(await readNodeFolders(isAssignable ? [...folders, ...unassigned!] : folders)))
  return states
}

/** An older state lacks later grants, so a comparison would take them for revoked. */
function mustBeNewer(
  { source, table, atMs }: ClusterState,
  own: RoutingTable,
  { isRepeated }: OpenOptions
): void {
  if (!familyOf(table).some(id => familyOf(own).includes(id))) {
    throw new RingsetError(
      'WRONG_CLUSTER',
      `${source}: cluster ${table.clusterId} is not related to this one`
    )
  }
  const isRestored = own.origin !== undefined && own.closure!.sinceMs === own.origin.backupAtMs
  // After a rollback of all nodes, the newer folders have the same epoch, or a higher one.
  const isCurrent = table.epoch >= own.epoch && !isRepeated
  if (table.clusterId === own.clusterId && (isRestored || isCurrent)) {
    throw new RingsetError('USAGE', `${source}: this is the closed cluster itself`)
  }
  const { sinceMs = 0 } = own.closure!
  if (atMs > sinceMs) return
  const text = `${source}: nothing in it is newer than the closed data, which is of ${new Date(sinceMs).toISOString()}`
  throw new RingsetError('USAGE', text)
}

/** Throws SET_UNAVAILABLE unless the state has the data of all closed slots. */
function withAllClosedSlots(state: ClusterState): ClusterState {
  const { table, sets } = state
  for (const [slot, setId] of ownersOf(table.runs).entries()) {
    if (!hasSlot(table, table.closure?.slots, slot)) continue
    const set = sets.get(setId)
    if (set === undefined || !set.serves(slot)) {
      const text = `set ${setId} does not serve slot ${slot} yet: see \`ringset status\``
      throw new RingsetError('SET_UNAVAILABLE', text, { set: setId })
    }
  }
  return state
}

/** Executes revocations, and describes the refused ones. One refusal does not stop the others. */
async function repeatAll(control: ClusterControl, steps: readonly Revocation[]): Promise<string[]> {
  try {
    const revocations = steps.map(step => JSON.stringify(step))
    const arbiters = new ArbiterCalls(control, operatorTimeoutMs)
    await arbiters.ask(({ calls }) => calls.repeatRevocations({ revocations }))
    return []
  } catch (error) {
    if (!isFinalRefusal(error)) throw error
    if (steps.length === 1) return [`${steps[0]!.type} of ${steps[0]!.name} (${error.code})`]
    const refused: string[] = []
    for (const step of steps) refused.push(...(await repeatAll(control, [step])))
    return refused
  }
}

async function open(
  control: ClusterControl,
  plan: OpeningPlan,
  closureEpoch: number,
  { skipsRefused, onProgress = () => {} }: OpenOptions
): Promise<string[]> {
  const arbiters = new ArbiterCalls(control, operatorTimeoutMs)
  const revocations = plan.auditEntries.map(
    (entry): Revocation => ({ type: 'audit', name: entry.id, entry })
  )
  // Several states often have the same revocation.
  const steps = new Map(
    plan.endings.flatMap(({ steps }) => steps.map(step => [JSON.stringify(step), step] as const))
  )
  const refused: string[] = []
  for (const step of steps.values()) {
    if (step.type === 'revokeKey') await arbiters.ask(({ calls }) => calls.revokeApiKey(step))
    else if (step.type === 'keyScopes')
      await arbiters.ask(({ calls }) => calls.setApiKeyScopes(step))
    else if (step.type === 'setting')
      await new SettingsOperator(control).set({ [step.name]: step.value }, 'ringset open')
    else if (step.type === 'signOutAll') await signOutAll(control, step.tenant, step.beforeMs)
    else if (step.type === 'addTenant')
      refused.push(
        `isolation of ${step.id} (\`ringset tenant add ${step.id} --prefix ${step.prefix}\`)`
      )
    else revocations.push(step)
  }
  for (let done = 0; done < revocations.length; done += stepsPerCall) {
    onProgress(`${done} of ${revocations.length} changes are done`)
    refused.push(...(await repeatAll(control, revocations.slice(done, done + stepsPerCall))))
  }
  if (refused.length > 0 && !skipsRefused) {
    const text = `the cluster stays closed, because it has refused: ${[...new Set(refused)].join(', ')}. Remove the causes, or add --skip-refused`
    throw new RingsetError('USAGE', text)
  }
  for (const { type, name: uid } of revocations) {
    if (type !== 'erase') continue
    onProgress(`erasing ${uid}`)
    while ((await control.api.getErasure({ uid })).state === 'running') await sleep(pollMs)
  }
  const order = { change: 'open', sets: [], epoch: closureEpoch, voidsSignIns: plan.voidsSignIns }
  const { epoch } = await arbiters.ask(({ calls }) => calls.changeAccess(order))
  await arbiters.spread(epoch)
  if ((await arbiters.table(epoch)).closure === undefined) return refused
  throw new RingsetError(
    'PLAN_UNCONFIRMED',
    'more data was closed meanwhile: run `ringset open` again'
  )
}

/**
 * Revokes all sign-ins and tokens of a tenant's users, or without a tenant those of the cluster.
 * Rejects with TENANT_UNKNOWN and FEATURE_DISABLED.
 * @param beforeMs later sign-ins continue. Default: now.
 * @returns the nodes that have not confirmed the change.
 */
export async function signOutAll(
  control: ClusterControl,
  tenant?: string,
  beforeMs?: number
): Promise<string[]> {
  const arbiters = new ArbiterCalls(control, operatorTimeoutMs)
  const { epoch } = await arbiters.ask(({ calls }) =>
    calls.changeAccess({ change: 'signOut', sets: [], tenant, beforeMs })
  )
  return await arbiters.spread(epoch)
}
