import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { counted, RingsetError, reasonOf } from '@ringset/base'
import { activeRaftGroups, factsOf } from '@ringset/control/health'
import { type GoodBackup, markLeftover } from '@ringset/control/machine'
import { findingText } from '@ringset/control/status'
import { checkUid } from '@ringset/protocol'
import { withFolderLock } from '../launch/launch-lock.ts'
import { RunningCluster } from '../launch/running-cluster.ts'
import {
  bringSet,
  newSetOf,
  nodesOf,
  planSet,
  retireSet,
  type SetTarget
} from '../launch/set-change.ts'
import { secretsFolder } from '../launch/supervised.ts'
import { KeyOperator } from '../operators/key-operator.ts'
import type { PlannedMove } from '../operators/move-sizes.ts'
import { arbiterGroup, ReplicaOperator } from '../operators/replica-operator.ts'
import { type CarriedSlots, SetOperator, type SetWork } from '../operators/set-operator.ts'
import { readSlots, slotsText } from '../operators/slot-list.ts'
import { batchesAtOnce, SlotOperator } from '../operators/slot-operator.ts'
import { TraceOperator } from '../operators/trace-operator.ts'
import { TransferOperator } from '../operators/transfer-operator.ts'
import { withMaintenanceLease } from '../roll/maintenance-lease.ts'
import type { Action } from './api/actions.ts'
import type { Plan } from './api/console-api.ts'
import type { ConsoleHost } from './console-host.ts'
import { prepareLabCommand } from './lab/lab-commands.ts'
import { prepareSettingsAction } from './manage/settings-actions.ts'
import type { Of, Preparation, Scene } from './scene.ts'
import type { Prepared, Progress } from './tasks.ts'

/**
 * The timeout for changes in progress. It is long, so that a slow machine does not interrupt them.
 */
const longTimeoutMs = 60_000
/** How long a stopped action waits for the moves that it has started. */
const finishMs = 30_000
/** The rate limit for backups, because the node that serves the console may also serve users. */
const backupBytesPerSecond = 16 * 1024 * 1024

/**
 * Checks an action and describes it, without making changes. The returned object runs it with the
 * same operators as the command line.
 */
export async function prepare(scene: Scene, action: Action): Promise<Plan & Prepared> {
  return { action, ...(await prepareOne(scene, action)) }
}

function prepareOne(scene: Scene, action: Action): Preparation {
  switch (action.do) {
    case 'add-set':
      return addSet(scene, action)
    case 'remove-set':
      return removeSet(scene, action)
    case 'move':
    case 'rebalance':
      return moveSlots(scene, action)
    case 'lead':
      return changeLeader(scene, action)
    case 'drain':
    case 'undrain':
      return drain(scene, action)
    case 'backup':
      return backUp(scene)
    case 'compare':
      return compareReplicas(scene)
    case 'call':
      return scene.place.planCall(scene, action)
    case 'trace':
      return trace(scene, action)
    case 'revoke-key':
      return revokeKey(scene, action)
    case 'setting':
    case 'roll-back':
    case 'cancel-deletion':
    case 'default-group':
    case 'pause-sink':
    case 'remove-sink':
    case 'key-scopes':
      return prepareSettingsAction(scene, action)
    default:
      return prepareLabCommand(scene.place, scene.observer, action)
  }
}

/**
 * If `changes` is true and the cluster is local, `work` never runs concurrently with `ringset set`,
 * `roll` or a drill.
 */
async function withSetTarget<T>(
  place: ConsoleHost,
  changes: boolean,
  work: (target: SetTarget) => Promise<T>
): Promise<T> {
  if (!place.isLocal) {
    const config = () => place.fileConfig()
    return place.withControl(control => work({ control, config, local: undefined }))
  }
  const credentialFile = place.parts.secrets.credentialFile
  const local = new RunningCluster(place.folder.root, { credentialFile })
  const run = () => work({ control: local.control, config: () => local.config, local })
  return (changes ? withFolderLock(place.folder, run) : run()).finally(() => local.close())
}

/** Runs `work` under the maintenance lease. Its signal is aborted if the lease is lost. */
function changeSets<T>(
  place: ConsoleHost,
  progress: Progress,
  work: (target: SetTarget, progress: Progress) => Promise<T>
): Promise<T> {
  const lost = new AbortController()
  const signal = AbortSignal.any([progress.signal, lost.signal])
  const lease = { purpose: 'a set change in the console', onLost: () => lost.abort() }
  return withSetTarget(place, true, target =>
    withMaintenanceLease(target.control, lease, () => work(target, { ...progress, signal }))
  )
}

function addSet({ place }: Scene, action: Of<'add-set'>): Preparation {
  return withSetTarget(place, false, async target => {
    const operator = new SetOperator(target.control)
    const { id, layout } = await planSet(target, operator, action.set).catch(explainMissingSet)
    const set = layout ? { id, zone: '', weight: 1, routers: [] } : newSetOf(target.config(), id)
    const nodes = (layout?.nodes ?? nodesOf(target.config(), id)).map(node => node.id).join(', ')
    const start = place.isLocal
      ? `Starts ${nodes} on this machine.`
      : `Waits until ${nodes} are running.`
    const isDraining = (await operator.table()).sets.some(
      one => one.id === id && one.state === 'draining'
    )
    return {
      title: `${isDraining ? 'Keep' : 'Add'} set ${id}`,
      action: { ...action, set: id },
      effects: [
        isDraining ? 'Cancels the removal of the set, and gives it its share of the slots.' : start,
        ...moveEffects(await operator.planFill(id, set))
      ],
      isLong: true,
      run: progress =>
        changeSets(place, progress, async (target, progress) => {
          const operator = new SetOperator(target.control, longTimeoutMs)
          const plan = await planSet(target, operator, id)
          const carried = await bringSet(target, operator, plan, workOf(progress, action))
          return `Set ${id} is in service. ${movedText(carried, progress)}`
        })
    }
  })
}

function explainMissingSet(error: unknown): never {
  if (!(error instanceof RingsetError) || error.code !== 'SET_UNKNOWN') throw error
  throw new RingsetError('SET_NOT_PREPARED')
}

function removeSet({ place }: Scene, action: Of<'remove-set'>): Preparation {
  const { set } = action
  /** After an interrupted removal, the set may be gone from the table while its nodes remain. */
  const isListed = async (operator: SetOperator, { local }: SetTarget): Promise<boolean> =>
    (await operator.table()).sets.some(({ id }) => id === set) ||
    !local?.config.sets.some(({ id }) => id === set)
  return withSetTarget(place, false, async target => {
    const operator = new SetOperator(target.control)
    return {
      title: `Remove set ${set}`,
      effects: [
        ...moveEffects((await isListed(operator, target)) ? await operator.planDrain(set) : []),
        'Removes the set permanently. Its name cannot be used again.',
        'Until then, you can stop the removal and choose "Keep this set".',
        place.isLocal ? 'Stops its nodes.' : 'Afterwards, remove its roles from the configuration.'
      ],
      isLong: true,
      run: progress =>
        changeSets(place, progress, async (target, progress) => {
          const operator = new SetOperator(target.control, longTimeoutMs)
          const work = workOf(progress, action)
          let moved = ''
          if (await isListed(operator, target)) {
            moved = movedText(await operator.drain(set, work), progress)
            await operator.drainGateways(set, work)
            if (!(await operator.remove(set, work))) progress.signal.throwIfAborted()
          }
          progress.show(`stopping the nodes of ${set}`)
          if (target.local !== undefined) await retireSet(target.local, set)
          return `Set ${set} was removed. ${moved}`
        })
    }
  })
}

function slotsOf(text: string): number[] {
  try {
    return readSlots(text)
  } catch (error) {
    throw new RingsetError('USAGE', reasonOf(error))
  }
}

async function moveSlots({ place }: Scene, action: Of<'move' | 'rebalance'>): Preparation {
  const slots = action.do === 'move' ? slotsOf(action.slots) : []
  const moves = await place.withControl(control => {
    const operator = new SlotOperator(control)
    if (action.do === 'rebalance') return operator.planRebalance()
    return operator.plan(slots, action.set)
  })
  return {
    title:
      action.do === 'move' ? `Move slots ${slotsText(slots)} to ${action.set}` : 'Rebalance slots',
    effects: moveEffects(moves),
    isLong: true,
    run: progress =>
      place.withControl(async control => {
        const { onMoves: onProgress = () => {}, ...work } = workOf(progress, action)
        const options = { ...work, batchesAtOnce, onProgress }
        return movedText(
          await new SlotOperator(control, longTimeoutMs).carry(moves, options),
          progress
        )
      })
  }
}

function workOf(
  { signal, show }: Progress,
  { perSecond }: { readonly perSecond?: number | undefined }
): SetWork {
  return {
    signal,
    finishMs,
    perSecond,
    onWait: text => show(text),
    onMoves: ({ moved, total, waits }) =>
      show([`${moved} of ${total} slots moved`, ...waits].join('; '), moved / Math.max(1, total))
  }
}

/** Throws unless all slots have moved. */
function movedText({ moved, total }: CarriedSlots, { signal }: Progress): string {
  signal.throwIfAborted()
  if (moved === total) return `${counted(moved, 'slot')} moved.`
  throw new RingsetError('CANCELLED', `${total - moved} of ${total} moves were aborted`)
}

function moveEffects(moves: readonly PlannedMove[]): string[] {
  const ways = new Map<string, number>()
  for (const { from, to } of moves) {
    const way = `from ${from} to ${to}`
    ways.set(way, (ways.get(way) ?? 0) + 1)
  }
  if (ways.size === 0) return ['No slots need to move.']
  const lines = [...ways].sort().map(([way, count]) => `Moves ${counted(count, 'slot')} ${way}.`)
  return [...lines, 'The users of a slot reconnect when it has moved. No message is lost.']
}

async function changeLeader({ place, observer }: Scene, { set, replica }: Of<'lead'>): Preparation {
  const { status } = await observer.look()
  const group = set === '' ? status.arbiter : status.sets.find(({ id }) => id === set)?.router
  const node = group?.replicas.find(({ id }) => id === replica)?.node
  const name = set === '' ? 'the arbiters' : `set ${set}`
  if (node === undefined) throw new RingsetError('REPLICA_UNKNOWN', `${name}: no such replica`)
  return {
    title: `Make ${node} the leader of ${name}`,
    effects: ['The current leader transfers leadership. Requests wait for a few milliseconds.'],
    run: async () => {
      const { to, gapMs } = await place.withControl(control =>
        new ReplicaOperator(control).handOver(set, replica)
      )
      return `${to.node} is now the leader, after ${gapMs.toFixed(0)} ms without a leader.`
    }
  }
}

async function compareReplicas({ place, observer }: Scene): Preparation {
  const groups = activeRaftGroups(factsOf((await observer.look()).sample))
  return {
    title: 'Compare the replicas',
    effects: [
      'Reads all rows on each replica, one group at a time. The cluster keeps serving users.',
      'A replica that a majority contradicts is rebuilt from the others.'
    ],
    isLong: true,
    run: ({ signal, show }) =>
      place.withControl(async control => {
        const operator = new ReplicaOperator(control, undefined, signal)
        const results: string[] = []
        for (const [i, { name, set = arbiterGroup }] of groups.entries()) {
          const onProgress = (rows: number) =>
            show(`${name}: ${counted(rows, 'row')} compared`, i / groups.length)
          results.push(`In ${name}, ${findingText(await operator.compare(set, onProgress))}.`)
        }
        return results.join(' ')
      })
  }
}

async function drain({ place, observer }: Scene, action: Of<'drain' | 'undrain'>): Preparation {
  const { sets } = (await observer.look()).status
  const gateway = sets.flatMap(set => set.transfers).find(({ id }) => id === action.gateway)
  if (gateway === undefined) throw new RingsetError('TRANSFER_UNKNOWN')
  const { id, connections } = gateway
  if (action.do === 'undrain') {
    return {
      title: `Undrain gateway ${id}`,
      effects: ['The gateway accepts clients again.'],
      run: async () => {
        await place.withControl(control => new TransferOperator(control).undrain(id))
        return `${id} accepts clients.`
      }
    }
  }
  return {
    title: `Drain gateway ${id}`,
    effects: [
      `Moves its ${counted(connections, 'client')} to the other gateways in its set.`,
      'It accepts no clients until you end the drain, or its node restarts.'
    ],
    run: async ({ show }) => {
      const { moved } = await place.withControl(control =>
        new TransferOperator(control).drain(id, {
          onProgress: ({ left, total }) =>
            show(`${left} of ${total} connections left`, 1 - left / Math.max(1, total))
        })
      )
      return `${counted(moved, 'connection')} moved.`
    }
  }
}

async function backUp({ place }: Scene): Preparation {
  const { config, node, keeper } = place.parts
  const { backupFolder } = config.console
  const parent = backupFolder ?? place.folder.backupsFolder
  const { recipients } = config.backup
  const { createFolderBackup, protectionText } = await import(
    '../backup/repository/encrypted-folder.ts'
  )
  return {
    title: 'Create a backup',
    effects: [
      `Copies all sets into a new folder in ${parent}, on the machine of ${node.id}. The cluster keeps running.`,
      protectionText(recipients),
      backupFolder === undefined
        ? 'Copy it off this machine. Once there is a newer backup, it is deleted at the age of 90 days.'
        : 'Copy it off this machine. Backups in this folder are never deleted.'
    ],
    isLong: true,
    run: async ({ signal, show }) => {
      const { root } = place.folder
      const directory = join(parent, new Date().toISOString().replace(/[:.]/g, '-'))
      const mark = (backup?: GoodBackup) =>
        backupFolder === undefined && markLeftover(directory, { madeAtMs: Date.now(), backup })
      const level = keeper.view().table?.level ?? 0
      mark()
      const { manifest } = await place
        .withControl(control =>
          createFolderBackup(control, directory, {
            recipients,
            secretsDirectory: secretsFolder(root).root,
            spareDirectory: root,
            bytesPerSecond: backupBytesPerSecond,
            signal,
            freeBytes: 2 * config.storage.reserveBytes,
            onProgress: readBytes => show(`${sizeText(readBytes)} copied`)
          })
        )
        .catch(error => {
          // A backup with broken rows is kept. After any other failure, the folder is empty.
          if (error.code !== 'BACKUP_DAMAGED') rmSync(directory, { recursive: true, force: true })
          throw error
        })
      mark({ atMs: manifest.atMs, level })
      const { exclusionsOf } = await import('../backup/verify-backup.ts')
      const lacks = exclusionsOf(manifest).map(text => ` It is missing ${text}.`)
      const { disputesOf } = await import('../backup/backup-doubts.ts')
      lacks.push(...disputesOf(manifest).map(text => ` Warning: ${text}.`))
      const parts = [...manifest.groups, manifest.files]
      const sizeBytes = parts.reduce((sum, part) => sum + (part?.sizeBytes ?? 0), 0)
      return `Wrote ${sizeText(sizeBytes)} to ${directory} on ${node.id}.${lacks.join('')}`
    }
  }
}

const sizeText = (bytes: number): string =>
  bytes < 2 ** 20 ? `${Math.ceil(bytes / 1_024)} KiB` : `${(bytes / 2 ** 20).toFixed(1)} MiB`

async function trace({ observer }: Scene, { uid, minutes }: Of<'trace'>): Preparation {
  checkUid(uid)
  const duration = counted(minutes, 'minute')
  return {
    title: minutes === 0 ? `Stop tracing ${uid}` : `Trace ${uid} for ${duration}`,
    effects: ["The gateways record each packet's kind, time and size, but not its content."],
    run: async () => {
      const { sample } = await observer.look()
      await new TraceOperator(observer.control, sample).set(uid, minutes * 60_000)
      return minutes === 0 ? 'The trace has ended.' : 'The trace has started.'
    }
  }
}

async function revokeKey({ place }: Scene, { name }: Of<'revoke-key'>): Preparation {
  return {
    title: `Revoke the API key ${name}`,
    effects: [
      'Back ends that use it are refused at once. This cannot be undone.',
      'Tokens, bots and accounts that it created stay valid. If the key has leaked, sign all users out, and review the bots and accounts.'
    ],
    run: async () => {
      const { pending } = await place.withControl(control => new KeyOperator(control).revoke(name))
      return pending.length === 0
        ? 'The key is revoked on all nodes.'
        : `Not yet applied on ${pending.join(', ')}.`
    }
  }
}
