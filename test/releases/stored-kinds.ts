import { join } from 'node:path'
import { assert, noMetrics, silentLog } from '@ringset/base'
import { nodeFeatures } from '@ringset/features/node'
import { routerGroup } from '@ringset/node'
import type { DataClass } from '@ringset/protocol/records'
import { collections } from '@ringset/protocol/server'
import { entryKinds } from '@ringset/raft'
import { openDatabase } from '@ringset/raft/storage'
import { decodeRow } from '../../src/raft/replica/row-format.ts'
import type { LiveRow, StateMachine } from '../../src/raft/replica/state-machine.ts'
import { recordRows, recordSeparator } from '../../src/router/conversation/records/state/records.ts'
import type { Handler } from '../../src/router/kernel/state/commands/command.ts'
import { commands } from '../../src/router/modules.ts'
import { RouterMachine } from '../../src/router/router-machine.ts'
import { MapRows } from '../support/map-rows.ts'

/** `collections` has the rules of the features' collections, but not their schemas. */
const withSchemas = [
  ...nodeFeatures.flatMap(({ records = {} }) => Object.values(records)),
  ...collections
]

/** Calls `onUse` for each command with a feature level that is applied, until disposed. */
function watchLaterCommands(onUse: (name: string) => void) {
  const later = Object.entries<Handler>(commands).filter(([, { level }]) => level !== undefined)
  const restorers = later.map(([name, handler]) => {
    const { execute } = handler
    handler.execute = (...given) => {
      onUse(name)
      return execute(...given)
    }
    return () => Object.assign(handler, { execute })
  })
  return {
    names: later.map(([name]) => name),
    [Symbol.dispose]() {
      for (const restore of restorers) restore()
    }
  }
}

/** The kinds of rows of a router, and the collections as `record NAME`. */
export const storedKinds = (): (DataClass & { readonly name: string })[] => [
  ...new RouterMachine().catalog.kinds(),
  ...collections.map(collection => ({ ...collection, name: `record ${collection.name}` }))
]

/**
 * Replays the logs of a stopped cluster of `releaseConfig`. Rejects if a record does not match its
 * schema.
 * @returns the kinds of rows, the collections and the commands with a level that the logs lack.
 */
export async function replayLogs(directory: string): Promise<string[]> {
  using later = watchLaterCommands(name => missing.delete(`command ${name}`))
  const missing: Set<string> = new Set([
    ...later.names.map(name => `command ${name}`),
    ...storedKinds().map(({ name }) => name)
  ])
  await replayRows(directory, 'release/n1', (kind, _, row) => {
    missing.delete(kind)
    // The tasks of the routers have no collection.
    withSchemas
      .find(({ name }) => `record ${name}` === kind)
      ?.schema.parse(JSON.parse(decodeRow(recordRows, row).content.value.toString()))
  })
  return [...missing].sort()
}

/**
 * Applies the logs of the sets s1 and s2 of the stopped node n1 from their beginning, so that
 * finished tasks and expired records count too.
 * @param onRow receives each written row. It gets a record again, with the kind `record
 *   COLLECTION`.
 */
export async function replayRows(
  directory: string,
  clusterNodeIdentity: string,
  onRow: (kind: string, key: string, row: Buffer) => void
): Promise<void> {
  class CheckedRows extends MapRows {
    override add = this.put

    override put(key: string, value: Buffer | LiveRow): void {
      super.put(key, value)
      const row = this.get(key)
      const kind = key.split('/')[1]!
      if (row === undefined) return
      onRow(kind, key, row)
      if (kind !== recordRows.name) return
      onRow(`record ${key.split(recordSeparator)[1]!.split('/')[1]}`, key, row)
    }
  }
  for (const set of ['s1', 's2'])
    await replayGroup(
      directory,
      clusterNodeIdentity,
      routerGroup(set),
      new RouterMachine(),
      new CheckedRows()
    )
}

/** Applies the whole log of one group of a stopped node. */
export async function replayGroup(
  directory: string,
  clusterNodeIdentity: string,
  group: string,
  machine: StateMachine,
  rows: MapRows
): Promise<void> {
  await using database = await openDatabase({
    directory: join(directory, 'nodes', clusterNodeIdentity.split('/')[1]!, 'db'),
    clusterNodeIdentity,
    log: silentLog,
    metrics: noMetrics,
    onFatal: error => {
      throw error
    }
  })
  const store = await database.group(group)
  assert(store.firstIndex() === 1, 'the log is complete', { group })
  for (let index = 1; index <= store.lastIndex(); index++) {
    const { kind, data } = store.entries(index, index + 1, Number.POSITIVE_INFINITY)[0]!
    if (kind === entryKinds.normal) machine.apply(index, data, rows)
  }
}
