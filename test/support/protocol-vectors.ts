import { ByteWriter, crc32OfString } from '@ringset/base/encoding'
import { createToken } from '@ringset/net'
import { isInShare, p2pSession, parseSession } from '@ringset/protocol'
import { encodeFrame, type KindName, linkIndex, noSlot, packet } from '@ringset/protocol/packets'
import type { RoutingTable } from '@ringset/routing-table'
import { compileTable, encodeTable } from '@ringset/routing-table/codec'
import { idOfKey } from '@ringset/sdk/internal/client'
import { makeDelta } from '../../src/routing-table/table-delta.ts'
import { packetSamples } from './packet-samples.ts'

/** The cluster secret of all examples in docs/reference/protocol.md. */
export const exampleSecret = Buffer.from([...Array(32).keys()])

const node = { nodeId: 'n1', address: '127.0.0.1:7101' }

/** A table of one set with one gateway and one router. */
export const exampleTable: RoutingTable = {
  clusterId: '0a1b2c3d4e5f',
  epoch: 7,
  slotCount: 16,
  runs: [{ first: 0, count: 16, setId: 's1', slotEpoch: 1 }],
  moves: [],
  grey: [],
  tenants: [],
  level: 3,
  pins: [],
  sets: [
    {
      id: 's1',
      zone: 'default',
      state: 'active',
      weight: 1,
      transfers: [
        {
          ...node,
          id: 't1',
          bootId: 1,
          state: 'up',
          version: '0.1.0',
          weight: 1,
          clientAddresses: ['tcp://127.0.0.1:7121']
        }
      ],
      logics: [],
      routers: [{ ...node, replicaId: 1, role: 'voter', bootId: 1, state: 'up' }]
    }
  ],
  arbiters: [{ ...node, replicaId: 1 }]
}

/** The header of all frames among the vectors. */
const frameHeader = {
  hop: 0,
  priority: 8,
  bootId: 0x0123456789ab,
  sequence: 258,
  deadlineMs: 5_000,
  to: linkIndex,
  from: linkIndex,
  clusterTag: 0x4d2e,
  epoch: 7,
  slot: noSlot,
  slotEpoch: 0,
  term: 0
}

/**
 * docs/protocol-vectors.json: known inputs and outputs for implementations in other languages.
 * Buffers are hexadecimal text.
 */
export function protocolVectors(): string {
  const vectors = {
    about:
      'Test vectors for docs/reference/protocol.md. Values of type `bytes` are hexadecimal text.',
    secret: exampleSecret,
    header: frameHeader,
    frames: (Object.keys(packetSamples) as KindName[]).map(frameVector),
    tokens: ['ann', 'zoë/1%'].map(tokenVector),
    sessions: [
      ['bob', 'ann'],
      ['a/b', '50%'],
      ['ann', 'ann'],
      ['b', 'B'],
      ['\uff21', '\u{1f600}']
    ].map(([a, b]) => sessionVector(a!, b!)),
    slots: ['ann', 'bob', 'zoë', 'orders'].map(key => {
      const crc32 = crc32OfString(key)
      return { key, crc32, slotCount: 1_024, slot: crc32 % 1_024 }
    }),
    shares: [1, 2, 3, 4, 5, 6, 7, 11].map(share => ({
      share,
      sessions: ['p2p/ann/bob', 'p2p/ann/carl', 'p2p/ann/dora', 'p2p/ann/emil'].filter(session =>
        isInShare(share, session)
      )
    })),
    table: tableVector(),
    routes: routesVector(),
    routesWithSplits: routesVector(withSplits),
    keys: ['order-17', 'zoë'].map(key => ({ key, clientMsgId: idOfKey(key) }))
  }
  return `${JSON.stringify(vectors, hexOfBytes, 2)}\n`
}

function frameVector(kind: KindName): object {
  const writer = new ByteWriter()
  const { to, from, clusterTag, epoch } = frameHeader
  encodeFrame(writer, packet(kind, packetSamples[kind], frameHeader), to, from, clusterTag, epoch)
  return { kind, hex: writer.copy(), payload: packetSamples[kind] }
}

function tokenVector(uid: string): object {
  const expiresAtMs = 1_900_000_000_000
  const issuedAtMs = 1_800_000_000_000
  const token = createToken(exampleSecret, uid, expiresAtMs, issuedAtMs)
  return { uid, issuedAtMs, expiresAtMs, token }
}

function sessionVector(a: string, b: string): object {
  const session = p2pSession(a, b)
  const key = parseSession(session).routingKey
  return { uids: [a, b], session, crc32: crc32OfString(session), routingKey: key }
}

function tableVector(): object {
  const next: RoutingTable = {
    ...exampleTable,
    epoch: 8,
    runs: [{ first: 0, count: 16, setId: 's1', slotEpoch: 1 }],
    pins: [{ match: 'uid', value: 'ann', setId: 's1' }]
  }
  const base = { epoch: exampleTable.epoch, encoded: encodeTable(exampleTable) }
  const target = { epoch: next.epoch, encoded: encodeTable(next), clusterId: next.clusterId }
  return { hex: base.encoded, delta: makeDelta(base, target), result: target.encoded }
}

/** Adds a removed tenant, a tenant with a longer prefix, and the parts that precede the splits. */
function withSplits(table: RoutingTable): RoutingTable {
  const key = { name: 'shop', hash: 'ab'.repeat(32), scopes: ['tokens'], tenant: 'globex' }
  return {
    ...table,
    level: 5,
    runs: [
      ...table.runs,
      { first: 16, count: 20, setId: 's1', slotEpoch: 4 },
      { first: 36, count: 12, setId: 's2', slotEpoch: 6 }
    ],
    tenants: [...table.tenants, { id: 'globex', prefix: 'glo-', first: 32, count: 16 }],
    splits: [
      { prefix: 'gl', epoch: 2, tenant: 'gl', changedEpoch: 0 },
      { prefix: 'glo-', epoch: 3, tenant: 'globex', changedEpoch: 3 }
    ],
    placements: [{ tenant: 'globex', sets: ['s2'], isExclusive: false }],
    origin: { clusterId: 'ba9876543210', backupAtMs: 1_700_000_000_000, era: 1 },
    settings: { version: 1, values: [{ name: 'cluster.isolateTenants', json: 'true' }] },
    apiKeys: [{ ...key, createdAtMs: 1_700_000_000_000, expiresAtMs: 0, callsPerSecond: 0 }],
    lineage: { mode: 'production', ancestors: ['ba9876543210'], takeoverEpoch: 2 },
    drainedZones: [{ zone: 'paris', nodes: ['n1'] }]
  }
}

/** A table with every part that precedes the tenants. @param change adds to it. */
function routesVector(change = (table: RoutingTable) => table): object {
  const first = exampleTable.sets[0]!
  const { clientAddresses: _, ...process } = first.transfers[0]!
  const declared: RoutingTable = {
    ...exampleTable,
    runs: [
      { first: 0, count: 6, setId: 's1', slotEpoch: 1 },
      { first: 6, count: 10, setId: 's2', slotEpoch: 5 }
    ],
    sets: [first, { ...first, id: 's2', transfers: [], logics: [{ ...process, id: 'l1' }] }],
    moves: [{ slot: 2, to: 's2', epoch: 6 }],
    pins: [{ match: 'tenant', value: 'acme', setId: 's2' }],
    grey: [{ version: '0.2.0', percent: 2.5, uids: ['ann'], prefixes: ['acme-'] }],
    tenants: [{ id: 'acme', prefix: 'acme-', first: 13, count: 3 }]
  }
  const table = change(declared)
  const view = compileTable(table)
  const ofSplits = (table.splits ?? []).flatMap(({ prefix }) => [`${prefix}ann`, `${prefix}bob`])
  const keys = ['ann', 'bob', 'zoë', 'orders', 'acme-ann', 'acme-bob', ...ofSplits].map(key => {
    const slot = view.slotOf(key)
    const { setId, slotEpoch } = view.owner(slot)!
    return { key, slot, setId, slotEpoch }
  })
  return { table: encodeTable(table), keys }
}

/**
 * `JSON.stringify` first calls `toJSON` of a Buffer, so this function must recognise the result.
 */
function hexOfBytes(_key: string, value: unknown): unknown {
  const bytes = value as { type?: unknown; data?: unknown } | null
  if (bytes?.type !== 'Buffer' || !Array.isArray(bytes.data)) return value
  return Buffer.from(bytes.data as number[]).toString('hex')
}
