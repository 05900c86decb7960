/*
 * The last step of a restore or a recovery: it replays revocations, and then admits users.
 *
 * The operator sees a plan before anything changes, and the repair may then destroy the sources. So
 * their records and the operator's choices are saved in a file first. The run recomputes its plan
 * from the repaired cluster. Each change is idempotent, and the cluster is reopened last, so an
 * interrupted run can be retried.
 */

import { existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { isFinalRefusal, RingsetError, reasonOf } from '@ringset/base'
import { waitUntil } from '@ringset/base/async'
import { ArbiterCalls, type ClusterControl } from '@ringset/control/interface'
import { type AccessChange, permissionOf } from '@ringset/protocol/records'
import { familyOf, modeOf, ownersOf, type RoutingTable, slotOfKey } from '@ringset/routing-table'
import { hasSlot, isClosed, isClosedTo } from '@ringset/routing-table/access'
import { SettingsOperator } from '../../operators/settings-operator.ts'
import { BackupReader } from '../backup-folder.ts'
import { type ChosenData, chosenDataOf, type History } from './history.ts'
import { isDeletion } from './missed-revocations.ts'
import { type Gap, gapAfter, planOf, type ReplayChoices, type ReplayPlan } from './replay-plan.ts'
import { readSavedReplay, savedReplayIn, saveReplay } from './saved-replay.ts'
import { nodeFoldersIn, readBackup, readNodeFolders, readReplicas, readRunning } from './sources.ts'

const itemsPerCall = 50
const pollMs = 500
/** How long a run waits for the leader of a group. */
const leaderWaitMs = 60_000

/** The history that is kept. */
export type ChosenHistory =
  /** `clusterId` is the id of the cluster that the backup is restored as. */
  | { readonly backup: string; readonly clusterId: string }
  | {
      readonly control: ClusterControl
      /**
       * For each group that is being repaired, the node whose replica is kept. The key is a set id,
       * or '' for the arbiters. All running replicas of these groups are sources.
       */
      readonly survivors: ReadonlyMap<string, string>
      /** Groups with abandoned replicas, which are sources even if their set has been retired. */
      readonly abandoned?: readonly string[]
      /** The groups that the repair closes, because they lose data. */
      readonly closing?: readonly string[]
    }

/** A running cluster, a backup, or a directory with the data of stopped nodes. */
export type Source = ClusterControl | string

/** Keeps the records of a source that is no longer known to be its cluster's last state. */
const outdated = (source: History): History => ({ ...source, isComplete: false })

/** Plans and runs one revocation replay. */
export class RevocationReplay {
  sources: History[] = []
  /** The sources that are not used, with the reasons. */
  readonly ignored: string[] = []
  choices: ReplayChoices
  /** The permissions of the deletions for which the operator has chosen `choices.deletions`. */
  readonly decided: Set<string>
  readonly chosen: ChosenData
  readonly #clusterId: string
  readonly #closing: readonly string[]
  readonly #file: string

  private constructor(
    chosen: ChosenData,
    clusterId: string,
    closing: readonly string[],
    directory: string,
    choices: ReplayChoices
  ) {
    this.chosen = chosen
    this.#clusterId = clusterId
    this.#closing = closing
    this.#file = savedReplayIn(directory)
    const saved = readSavedReplay(this.#file)
    const given = Object.entries(choices).filter(([, value]) => value !== undefined)
    const resumed = saved?.clusterId === clusterId ? saved : undefined
    this.choices = { ...resumed?.choices, ...Object.fromEntries(given) }
    this.decided = new Set(resumed?.decided)
    // After an abandoned attempt, the former cluster may have served users again.
    for (const source of saved?.sources ?? []) this.#add(resumed ? source : outdated(source))
  }

  /**
   * Reads the chosen history, and what an interrupted run has saved.
   * @param directory the directory in which `save` stores its file.
   */
  static async begin(
    of: ChosenHistory,
    directory: string,
    choices: ReplayChoices = {}
  ): Promise<RevocationReplay> {
    if ('backup' in of) {
      const { atMs } = new BackupReader(of.backup).manifest
      const chosen = chosenDataOf(...(await readBackup(of.backup, atMs)))
      return new RevocationReplay(chosen, of.clusterId, [''], directory, choices)
    }
    const chosen = chosenDataOf(...(await readRunning(of.control, of.survivors)))
    // A replaced cluster is closed when it takes its stores back.
    const closing = of.closing ?? (modeOf(chosen.table) === 'replaced' ? [''] : [])
    const replay = new RevocationReplay(chosen, chosen.table.clusterId, closing, directory, choices)
    const sets = new Set([...of.survivors.keys(), ...(of.abandoned ?? [])])
    for (const one of await readReplicas(of.control, [...sets], chosen.table)) replay.#add(one)
    return replay
  }

  /**
   * Reads additional sources.
   * @param areRequired if true, rejects when a source is unreadable or unrelated, instead of
   * ignoring that source.
   */
  async read(sources: readonly Source[], areRequired = false): Promise<void> {
    const onFailure = (name: string, error: unknown): void => {
      if (areRequired) throw error
      this.ignored.push(`${name}: ${reasonOf(error)}`)
    }
    const [histories, folders]: [History[], string[]] = [[], []]
    const { backupAtMs } = this.chosen
    for (const source of sources) {
      try {
        if (typeof source !== 'string')
          histories.push((await readRunning(source, undefined, backupAtMs))[0])
        else if (existsSync(join(source, 'manifest.json')))
          histories.push((await readBackup(source, backupAtMs))[0])
        else if (nodeFoldersIn(source).length > 0) folders.push(...nodeFoldersIn(source))
        else throw new RingsetError('USAGE', `${source} is neither a backup nor a data directory`)
      } catch (error) {
        onFailure(typeof source === 'string' ? source : 'the running cluster', error)
      }
    }
    for (const history of [
      ...histories,
      ...(await readNodeFolders(folders, onFailure, backupAtMs))
    ]) {
      if (this.#add(history) || !areRequired) continue
      throw new RingsetError('WRONG_CLUSTER', `${history.source} is not related to this cluster`, {
        remedy: 'Specify a backup or a data directory of the same cluster.'
      })
    }
  }

  /** @returns false if the history belongs to an unrelated cluster. */
  #add(history: History): boolean {
    const [own, { table, source }] = [this.chosen.table, history]
    if (!familyOf(table).some(id => familyOf(own).includes(id))) return false
    // A trial cluster's history may be used only to repair that same cluster.
    const isItself = table.clusterId === own.clusterId && modeOf(own) === 'trial'
    if (modeOf(table) === 'trial' && !isItself) this.ignored.push(`${source}: it is a trial`)
    else this.sources.push(history)
    return true
  }

  /** Returns the replay plan, as far as it can be determined before the repair. */
  plan(): ReplayPlan {
    const { settings } = this.chosen.table
    const lists = new Map(settings?.values.map(({ name, json }) => [name, JSON.parse(json)]))
    return this.#planFor(this.chosen, this.#closing, lists)
  }

  #planFor(
    chosen: ChosenData,
    closing: readonly string[],
    lists: Map<string, unknown>
  ): ReplayPlan {
    const { table } = chosen
    const owners = ownersOf(table.runs)
    const hasReverted = (name: string | undefined): boolean =>
      closing.includes('') ||
      isClosed(table) ||
      (name !== undefined &&
        (isClosedTo(table, name) || closing.includes(owners[slotOfKey(name, table)]!)))
    const gap = closing.length > 0 || table.closure ? this.#gap(table) : undefined
    const affectsAll = hasReverted(undefined) || owners.every(set => closing.includes(set))
    const { choices, sources } = this
    const isBlind = !!(choices.isBreakIn && gap && gapAfter(this.chosen, sources, {}))
    return planOf({ ...choices, chosen, sources, gap, isBlind, hasReverted, affectsAll, lists })
  }

  #gap({ closure }: RoutingTable): Gap | undefined {
    if (this.chosen.backupAtMs !== undefined)
      return gapAfter(this.chosen, this.sources, this.choices)
    return {
      sinceMs: closure?.sinceMs,
      reason: 'data that was lost or overwritten may have contained more'
    }
  }

  /**
   * Saves the sources and choices, so that the replay can be rerun. `forget` deletes them. A
   * running source covers the time from now on only if it is read again.
   */
  save(): void {
    this.sources = this.sources.map(source => (source.isRunning ? outdated(source) : source))
    const { choices, sources, decided } = this
    saveReplay(this.#file, { clusterId: this.#clusterId, choices, decided: [...decided], sources })
  }

  forget(): void {
    rmSync(this.#file, { force: true })
  }

  /**
   * Replays the revocations in the repaired cluster, and reopens it. Rejects with SET_UNAVAILABLE,
   * with PLAN_UNCONFIRMED, and with whatever the callbacks throw.
   */
  async run(control: ClusterControl, hooks: RunHooks = {}): Promise<ReplayPlan> {
    const { onProgress = () => {} } = hooks
    const arbiters = new ArbiterCalls(control, leaderWaitMs)
    const present = await readClosedSlots(control, this.chosen.backupAtMs, onProgress)
    const { settings } = await new SettingsOperator(control).get()
    const plan = this.#planFor(present, [], new Map(settings.map(one => [one.name, one.value])))
    await hooks.onPlan?.(plan)
    const isSkipped = (change: AccessChange): boolean =>
      isDeletion(change) && this.choices.deletions !== 'replay'
    const listed = new Set(plan.effective)
    // The plan may not list every effect of a change, but it did list every deletion.
    const changes = plan.due.filter(one => !isDeletion(one) || (listed.has(one) && !isSkipped(one)))
    const refused = new Map<AccessChange, string>()
    const replayed = [...plan.precautions, ...changes]
    let tried = 0
    for (const batch of batchesOf(replayed)) {
      await apply(control, batch, refused)
      tried += batch.length
      onProgress(`${tried - refused.size} of ${replayed.length} revocations replayed`)
    }
    if (refused.size > 0) hooks.onRefused?.(refused)
    for (const { name: uid } of changes.filter(({ kind }) => kind === 'erasure')) {
      onProgress(`erasing ${uid}`)
      const isDone = async () => (await control.api.getErasure({ uid })).state !== 'running'
      await waitUntil(isDone, { intervalMs: pollMs })
    }
    // Do not record a refused revocation, so that a later run can still replay it.
    const open = new Set([...refused.keys()].map(permissionOf))
    const declines = this.choices.deletions === 'skip'
    for (const batch of batchesOf(plan.copies.filter(one => !open.has(permissionOf(one))))) {
      const records = batch.map(one =>
        JSON.stringify(declines && isDeletion(one) ? { ...one, isDeclined: true } : one)
      )
      await arbiters.ask(({ calls }) => calls.replayRevocations({ changes: [], records }))
    }
    const { closure } = present.table
    if (closure === undefined) return plan
    const command = {
      change: 'open',
      sets: [],
      epoch: closure.epoch,
      voidsSignIns: plan.voidsSignIns
    }
    const { epoch } = await arbiters.ask(({ calls }) => calls.changeAccess(command))
    await arbiters.spread(epoch)
    if ((await arbiters.table(epoch)).closure === undefined) return plan
    throw new RingsetError('PLAN_UNCONFIRMED', 'more slots were closed to users in the meantime', {
      remedy: 'Run `ringset recover`.'
    })
  }
}

interface RunHooks {
  /** Called with the final plan before it runs; may still decide whether to replay deletions. */
  onPlan?(plan: ReplayPlan): Promise<void>
  /** Called with the rejected changes and their error codes. Throw to keep the cluster closed. */
  onRefused?(refused: ReadonlyMap<AccessChange, string>): void
  onProgress?(text: string): void
}

/** Reads the cluster as soon as each closed slot has settled in a set with a leader. */
async function readClosedSlots(
  control: ClusterControl,
  restoredAtMs: number | undefined,
  onProgress: (text: string) => void
): Promise<ChosenData> {
  const attempt = async (): Promise<ChosenData | undefined> => {
    const read = await readRunning(control, undefined, restoredAtMs)
    const [{ table, indexes }] = read
    const moving = new Set(table.moves.map(({ slot }) => slot))
    const isAwaited = (set: string, slot: number): boolean =>
      hasSlot(table, table.closure?.slots, slot) && (moving.has(slot) || !(set in indexes))
    if (table.closure === undefined || ('' in indexes && !ownersOf(table.runs).some(isAwaited)))
      return chosenDataOf(...read)
    onProgress('waiting for leaders and slot moves')
    return undefined
  }
  const present = await waitUntil(attempt, { timeoutMs: leaderWaitMs, intervalMs: pollMs })
  if (present !== undefined) return present
  throw new RingsetError(
    'SET_UNAVAILABLE',
    'a Raft group has no leader, or slots are moving: see `ringset status`'
  )
}

/** Yields batches whose items are all of the same kind. */
function* batchesOf<T extends AccessChange>(items: readonly T[]): Generator<T[]> {
  for (let done = 0; done < items.length;) {
    const next = items.slice(done, done + itemsPerCall)
    const end = next.findIndex(({ kind }) => kind !== next[0]!.kind)
    const batch = end < 0 ? next : next.slice(0, end)
    yield batch
    done += batch.length
  }
}

/**
 * Applies a batch of changes. If one is rejected, for example because the ban list is full, the
 * others still proceed.
 */
async function apply(
  control: ClusterControl,
  batch: readonly AccessChange[],
  refused: Map<AccessChange, string>
): Promise<void> {
  try {
    const request = { changes: batch.map(change => JSON.stringify(change)), records: [] }
    await new ArbiterCalls(control, leaderWaitMs).ask(({ calls }) =>
      calls.replayRevocations(request)
    )
  } catch (error) {
    if (!isFinalRefusal(error)) throw error
    if (batch.length === 1) refused.set(batch[0]!, error.code)
    else for (const change of batch) await apply(control, [change], refused)
  }
}
