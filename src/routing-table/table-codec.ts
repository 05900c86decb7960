/*
 * The binary encoding of the routing table (table.ts), for packets and for storage.
 *
 * Processes compare tables by hash, and every arbiter encodes each table on its own, possibly with
 * another release. So the encoding must be canonical. Its layout is:
 * - a header: format, cluster id, epoch, slot count and feature level;
 * - the lists of `layoutOf`, in which a repeated string is replaced by its number;
 * - the sections that later feature levels have added, in the order of `write`;
 * - a hash of all previous bytes.
 *
 * Invariants:
 * - Equal tables have equal bytes. `decodeTable` checks this by encoding its result again.
 * - Only tables that pass `tableFault` (table-rules.ts) are encoded or returned.
 * - The layout of a released feature level never changes. New fields go at the end, where older
 *   readers skip them.
 *
 * Successive tables differ little, so the decoder reuses the unchanged parts of the previous one.
 */

import { assert, RingsetError } from '@ringset/base'
import {
  ByteReader,
  ByteWriter,
  bool,
  type Field,
  hundredths,
  id48,
  list,
  oneOf,
  optional,
  struct,
  text,
  u8,
  uint,
  type ValueOf
} from '@ringset/base/encoding'
import { closureField, cutoffsField, suspendedField } from './access/access-rules.ts'
import { creationsField } from './access/creations.ts'
import { leakedKeysField } from './access/leaked-keys.ts'
import { apiKeyField, apiKeyLimits } from './api-keys.ts'
import { featureLevels, highestLevel, tableLevels } from './feature-level.ts'
import { incarnationsField, lineageField, replacedAtField, resumptionsField } from './lineage.ts'
import type { RoutingTable, SlotRun } from './table.ts'
import { type Additions, joinAdditions, separateAdditions } from './table-additions.ts'
import { tableFault, tableLimits } from './table-rules.ts'

/** A reusable part of a decoded table: one set, the runs, or the pins. */
interface TablePart {
  readonly bytes: Buffer
  /** The pooled strings that first occur in this part. */
  readonly texts: readonly string[]
  /**
   * The part refers to pooled strings by number. It can be reused only if this many strings at the
   * start of the pool are unchanged.
   */
  readonly neededTexts: number
  readonly value: unknown
}

/** The parts of a decoded table that a later table can reuse. */
interface DecodedParts {
  /** Keyed by the part's name, followed by its index among the parts with that name. */
  readonly parts: ReadonlyMap<string, TablePart>
  readonly texts: readonly string[]
}

const partsOf = new WeakMap<RoutingTable, DecodedParts>()

/**
 * The string pool of one table. A string's first occurrence is written as 0 followed by the string,
 * and later occurrences as its 1-based number. Node ids, addresses and versions repeat for the
 * processes of a node.
 */
class StringPool implements DecodedParts {
  readonly texts: string[] = []
  readonly parts = new Map<string, TablePart>()
  readonly #numbers = new Map<string, number>()
  readonly #earlier: DecodedParts | undefined
  /** The number of leading strings shared with the earlier table. */
  #sharedTexts = 0
  /** The highest string number used by the current part. */
  #highestNumber = 0
  readonly #reused = new Map<unknown, TablePart>()
  readonly #encoded: Buffer

  /**
   * For decoding, pass the table's bytes and the previous table's parts. Encoding needs neither.
   */
  constructor(encoded: Buffer = Buffer.alloc(0), earlier?: DecodedParts) {
    this.#encoded = encoded
    this.#earlier = earlier
  }

  /** A field that is neither decoded nor encoded again if the earlier table had the same bytes. */
  part<T>(name: string, field: Field<T>): Field<T> {
    let position = 0
    return {
      ...field,
      read: reader => {
        const key = `${name} ${position++}`
        const part = this.#reuse(reader, key) ?? this.#decode(reader, field)
        this.parts.set(key, part)
        return part.value as T
      },
      write: (writer, value) => {
        const part = this.#reused.get(value)
        if (part === undefined) return field.write(writer, value)
        for (const text of part.texts) this.#numbers.set(text, this.#numbers.size + 1)
        writer.raw(part.bytes)
      }
    }
  }

  #reuse(reader: ByteReader, key: string): TablePart | undefined {
    const part = this.#earlier?.parts.get(key)
    const at = reader.position
    if (part === undefined || this.#sharedTexts < part.neededTexts) return undefined
    if (part.texts.length > 0 && this.texts.length !== part.neededTexts) return undefined
    if (!part.bytes.equals(this.#encoded.subarray(at, at + part.bytes.length))) return undefined
    reader.skip(part.bytes.length)
    for (const text of part.texts) this.#add(text)
    this.#reused.set(part.value, part)
    return part
  }

  #decode<T>(reader: ByteReader, field: Field<T>): TablePart {
    const start = reader.position
    const known = this.texts.length
    this.#highestNumber = 0
    const value = field.read(reader)
    const texts = this.texts.slice(known)
    const neededTexts = texts.length > 0 ? known : this.#highestNumber
    return { bytes: Buffer.from(reader.since(start)), texts, neededTexts, value }
  }

  #add(text: string): void {
    const at = this.texts.push(text) - 1
    if (this.#sharedTexts === at && this.#earlier?.texts[at] === text) this.#sharedTexts++
  }

  /**
   * A string field that is deduplicated through this pool.
   * @param limitBytes the maximum length. A longer string throws BAD_PACKET where it first occurs.
   */
  text(limitBytes: number): Field<string> {
    const plain = text(limitBytes)
    return {
      ...plain,
      write: (writer, value) => {
        const number = this.#numbers.get(value)
        writer.varint(number ?? 0)
        if (number !== undefined) return
        this.#numbers.set(value, this.#numbers.size + 1)
        plain.write(writer, value)
      },
      read: reader => {
        const number = reader.varint()
        if (number === 0) this.#add(plain.read(reader))
        this.#highestNumber = Math.max(this.#highestNumber, number)
        const value = number === 0 ? this.texts.at(-1) : this.texts[number - 1]
        if (value === undefined) throw new RingsetError('BAD_PACKET', 'unknown string index')
        return value
      }
    }
  }
}

/** The format number in an encoded table's first byte. Any other value is rejected. */
const format = 2
const hashBytes = 8

/** The header of an encoded table; see `peekTable`. */
export interface TableLabel {
  readonly clusterId: string
  readonly epoch: number
  readonly contentHash: number
}

/**
 * The lists of a table. A later feature level may add fields after the last one. It writes them
 * only in tables of that level, because all arbiters must create the same bytes.
 */
function layoutOf(pool: StringPool, level: number) {
  const id = pool.text(tableLimits.idBytes)
  const address = pool.text(tableLimits.addressBytes)
  const version = pool.text(tableLimits.versionBytes)
  const name = pool.text(tableLimits.pinBytes)
  const names = list(name, tableLimits.canaryNames)
  const place = { nodeId: pool.text(tableLimits.nodeIdBytes), bootId: id48(), address }
  const state = oneOf(['up', 'down', 'draining'])
  const process = { id, ...place, state, version, weight: uint() }
  const clientAddresses = list(address, tableLimits.clientAddresses)
  const replica = { replicaId: u8(), nodeId: place.nodeId, address }
  const router = {
    ...replica,
    role: oneOf(['voter', 'learner']),
    bootId: id48(),
    state: oneOf(['up', 'down'])
  }
  const set = struct({
    id,
    zone: pool.text(tableLimits.zoneBytes),
    state: oneOf(['active', 'draining', 'lost']),
    weight: hundredths(),
    transfers: list(struct({ ...process, clientAddresses }), tableLimits.processes),
    logics: list(struct(process), tableLimits.processes),
    routers: list(struct(router), tableLimits.processes)
  })
  const pin = struct({ match: oneOf(['uid', 'prefix', 'tenant']), value: name, setId: id })
  const rule = struct({ version, percent: hundredths(), uids: names, prefixes: names })
  const prefix = pool.text(tableLimits.tenantPrefixBytes)
  const tenant = struct({ id, prefix, first: uint(), count: uint() })
  const common = {
    sets: list(pool.part('set', set), tableLimits.sets),
    runs: pool.part(
      'runs',
      runsField(list(struct({ count: uint(), setId: id, slotEpoch: uint() })))
    ),
    pins: pool.part('pins', list(pin, tableLimits.pins)),
    arbiters: list(struct(replica), tableLimits.arbiters),
    moves: list(struct({ slot: uint(), to: id, epoch: uint() }), tableLimits.moves),
    grey: list(rule, tableLimits.canaryRules),
    tenants: list(tenant, tableLimits.tenants),
    origin: optional(struct({ clusterId: text(12), backupAtMs: uint(), era: uint() })),
    settings: optional(struct({ version: uint(), values: settingsField }))
  }
  // A table from before 1.1.0 is decoded only so that the error can name its level.
  if (level < tableLevels['1.1.0']) return struct(common)
  const apiKeys = optional(list(apiKeyField, apiKeyLimits.keys))
  const released = { ...common, apiKeys, lineage: optional(lineageField) }
  if (level < tableLevels['2.1.0']) return struct(released as typeof common)
  const drainedZones = optional(list(drainedZoneField, tableLimits.drainedZones))
  return struct({ ...released, drainedZones } as typeof common)
}

export const drainedZoneField = struct({
  zone: text(tableLimits.zoneBytes),
  nodes: list(text(tableLimits.nodeIdBytes), tableLimits.drainedNodes)
})

/** Case folding can triple the 64 bytes of a prefix. */
export const namespacesField = list(text(192), 100)

const separatorField = text(1)

const recoveryField = optional(struct({ era: uint(), epoch: uint() }))

const rejectedVersionsField = optional(
  list(
    struct({ service: text(tableLimits.idBytes), version: text(tableLimits.versionBytes) }),
    tableLimits.rejectedVersions
  )
) as Field<RoutingTable['rejectedVersions']>

function stableVersionsFieldOf(pool: StringPool) {
  const id = pool.text(tableLimits.idBytes)
  const entry = struct({ tenant: id, name: id, version: pool.text(tableLimits.versionBytes) })
  return optional(list(entry, tableLimits.stableVersions)) as Field<RoutingTable['stableVersions']>
}

/**
 * The moves beyond the first `tableLimits.moves`. An older back end can safely skip this section,
 * because requests are routed by a slot's owner, not by its move.
 */
function furtherMovesOf(pool: StringPool) {
  const move = struct({ slot: uint(), to: pool.text(tableLimits.idBytes), epoch: uint() })
  return list(move, tableLimits.slotTotal)
}

/** A section after the lists of a table. It exists only if the table has splits or placements. */
function additionsLayoutOf(pool: StringPool) {
  const id = pool.text(tableLimits.idBytes)
  const prefix = pool.text(tableLimits.tenantPrefixBytes)
  const split = struct({ prefix, epoch: uint(), tenant: id, changedEpoch: uint() })
  const placement = struct({ tenant: id, sets: list(id, tableLimits.sets), isExclusive: bool() })
  const pin = struct({ match: oneOf(['tenant']), value: id, setId: id })
  return struct({
    splits: list(split, tableLimits.splits),
    runs: runsField(list(struct({ count: uint(), setId: id, slotEpoch: uint() }))),
    moves: list(struct({ slot: uint(), to: id, epoch: uint() }), tableLimits.moves),
    tenants: list(struct({ id, prefix, first: uint(), count: uint() }), tableLimits.tenants),
    pins: list(pin, tableLimits.tenants),
    placements: list(placement, tableLimits.tenants)
  }) as Field<Additions>
}

const settingText = text(tableLimits.settingsBytes)
export const settingsField = list(
  struct({ name: settingText, json: settingText }),
  tableLimits.settingsBytes
)

/**
 * The codec for slot runs. It omits each run's first slot, because a run starts where the previous
 * run ends.
 */
function runsField(field: Field<Omit<SlotRun, 'first'>[]>): Field<SlotRun[]> {
  return {
    ...field,
    read: reader => {
      let next = 0
      return field.read(reader).map(({ count, setId, slotEpoch }) => {
        const first = next
        next += count
        return { first, count, setId, slotEpoch }
      })
    }
  }
}

/**
 * Encodes a table canonically, so that equal content produces equal bytes. The last 8 bytes are the
 * hash of all previous bytes. The table must satisfy the rules of `tableFault`.
 */
export function encodeTable(table: RoutingTable): Buffer {
  const fault = tableFault(table)
  assert(fault === undefined, 'only a sound table is encoded', { fault })
  const writer = write(table)
  const hash = contentHash(writer.finish())
  writer.u32(Math.floor(hash / 0x1_0000_0000))
  writer.u32(hash % 0x1_0000_0000)
  return writer.copy()
}

/**
 * Throws BAD_PACKET unless `encoded` is the canonical form of a valid table. Keeps no reference to
 * `encoded`. The fields of unknown feature levels are skipped, so forward the received bytes rather
 * than re-encoding.
 *
 * @param earlier a previously decoded table, whose unchanged sets, runs and pins are reused.
 */
export function decodeTable(encoded: Buffer, earlier?: RoutingTable): RoutingTable {
  const label = peekTable(encoded)
  if (contentHash(encoded.subarray(0, -hashBytes)) !== label.contentHash) {
    throw new RingsetError('BAD_PACKET', 'a routing table does not match its hash')
  }
  const reader = new ByteReader(encoded, 0, encoded.length - hashBytes)
  const pool = new StringPool(encoded, earlier && partsOf.get(earlier))
  const table = read(reader, pool)
  if (table.level >= tableLevels['1.1.0'] && table.level <= highestLevel) reader.end()
  const fault = tableFault(table, earlier)
  if (fault !== undefined) throw new RingsetError('BAD_PACKET', `invalid routing table: ${fault}`)
  if (!write(table, pool).finish().equals(encoded.subarray(0, reader.position))) {
    throw new RingsetError('BAD_PACKET', 'a routing table is not in canonical form')
  }
  partsOf.set(table, { parts: pool.parts, texts: pool.texts })
  return table
}

/**
 * Reads only the header, to drop tables that are not newer. The content is not verified; that needs
 * `decodeTable`. Throws BAD_PACKET without a valid header.
 */
export function peekTable(encoded: Buffer): TableLabel {
  if (encoded.length > tableLimits.encodedBytes) {
    throw new RingsetError('BAD_PACKET', 'a routing table exceeds its size limit', {
      sizeBytes: encoded.length
    })
  }
  const reader = new ByteReader(encoded)
  const head = readHead(reader)
  if (reader.remaining < hashBytes)
    throw new RingsetError('BAD_PACKET', 'a routing table is truncated')
  const at = encoded.length - hashBytes
  const hash = encoded.readUInt32BE(at) * 0x1_0000_0000 + encoded.readUInt32BE(at + 4)
  return { ...head, contentHash: hash }
}

/** Whether two encoded tables of one cluster differ at most in their epochs. */
export function hasSameContent(a: Buffer, b: Buffer): boolean {
  const contentOf = (encoded: Buffer): Buffer => {
    const reader = new ByteReader(encoded)
    readHead(reader)
    return encoded.subarray(reader.position, -hashBytes)
  }
  return contentOf(a).equals(contentOf(b))
}

function readHead(reader: ByteReader): Pick<RoutingTable, 'clusterId' | 'epoch'> {
  const found = reader.u8()
  if (found !== format)
    throw new RingsetError('BAD_PACKET', 'unknown routing table format', { found })
  return { clusterId: reader.u48().toString(16).padStart(12, '0'), epoch: reader.varint() }
}

/** Writes everything except the trailing hash. */
function write(table: RoutingTable, pool = new StringPool()): ByteWriter {
  const writer = new ByteWriter(4_096)
  writer.u8(format)
  writer.u48(Number.parseInt(table.clusterId, 16))
  writer.varint(table.epoch)
  writer.u8(Math.log2(table.slotCount))
  writer.varint(table.level)
  const moves = table.moves.slice(0, tableLimits.moves)
  const { original, additions } = separateAdditions({ ...table, moves })
  layoutOf(pool, table.level).write(writer, original as Mutable<Required<RoutingTable>>)
  if (table.level < tableLevels['2.1.0']) return writer
  optional(additionsLayoutOf(pool)).write(writer, additions)
  if (table.level < tableLevels['2.2.0']) return writer
  recoveryField.write(writer, table.recovery)
  stableVersionsFieldOf(pool).write(writer, table.stableVersions)
  furtherMovesOf(pool).write(writer, table.moves.slice(tableLimits.moves))
  // In 2.2.0 this is the last field, and is omitted when empty. Later levels always write it,
  // because additional fields follow.
  if (table.replacedAtMs !== undefined || table.level > tableLevels['2.2.0']) {
    replacedAtField.write(writer, table.replacedAtMs as number[] | undefined)
  }
  if (table.level < tableLevels['3.0.0']) return writer
  rejectedVersionsField.write(writer, table.rejectedVersions)
  resumptionsField.write(writer, table.resumptions && [...table.resumptions])
  closureField.write(writer, table.closure as ValueOf<typeof closureField>)
  cutoffsField.write(writer, table.cutoffs as ValueOf<typeof cutoffsField>)
  if (table.level >= featureLevels.setIncarnations) {
    incarnationsField.write(writer, table.incarnations && [...table.incarnations])
  }
  if (table.level >= featureLevels.tenantControl) {
    suspendedField.write(writer, table.suspended && [...table.suspended])
  }
  if (table.level >= featureLevels.leakedKeys) {
    leakedKeysField.write(writer, table.leakedKeys && [...table.leakedKeys])
  }
  if (table.level >= featureLevels.formerMembers) {
    namespacesField.write(writer, [...(table.olderNamespaces ?? [])])
  }
  if (table.level >= featureLevels.creations) {
    creationsField.write(writer, table.creations && [...table.creations])
  }
  if (table.level >= featureLevels.firstLevel) writer.varint(table.firstLevel ?? 0)
  if (table.level >= featureLevels.sharedTenants) {
    separatorField.write(writer, table.tenantSeparator ?? '')
  }
  return writer
}

/** Strips `readonly`. Field codecs are typed with mutable values, but never modify them. */
type Mutable<T> = T extends object ? { -readonly [K in keyof T]: Mutable<T[K]> } : T

function read(reader: ByteReader, pool: StringPool): RoutingTable {
  const head = readHead(reader)
  const exponent = reader.u8()
  if (exponent > Math.log2(tableLimits.slotCount)) {
    throw new RingsetError('BAD_PACKET', 'too many slots')
  }
  const slotCount = 2 ** exponent
  const level = reader.varint()
  const original = { ...head, slotCount, level, ...layoutOf(pool, level).read(reader) }
  if (level < tableLevels['2.1.0']) return original
  const additions = optional(additionsLayoutOf(pool)).read(reader)
  const table = additions === undefined ? original : joinAdditions(original, additions)
  if (level < tableLevels['2.2.0']) return table
  const recovery = recoveryField.read(reader)
  const stableVersions = stableVersionsFieldOf(pool).read(reader)
  const further = furtherMovesOf(pool).read(reader)
  const replacedAtMs = reader.remaining > 0 ? replacedAtField.read(reader) : undefined
  const isVersion3 = level >= tableLevels['3.0.0']
  const rejectedVersions = isVersion3 ? rejectedVersionsField.read(reader) : undefined
  const resumptions = isVersion3 ? resumptionsField.read(reader) : undefined
  const closure = isVersion3 ? closureField.read(reader) : undefined
  const cutoffs = isVersion3 ? cutoffsField.read(reader) : undefined
  const incarnations =
    level >= featureLevels.setIncarnations ? incarnationsField.read(reader) : undefined
  const suspended = level >= featureLevels.tenantControl ? suspendedField.read(reader) : undefined
  const leakedKeys = level >= featureLevels.leakedKeys ? leakedKeysField.read(reader) : undefined
  const olderNamespaces = level >= featureLevels.formerMembers ? namespacesField.read(reader) : []
  const creations = level >= featureLevels.creations ? creationsField.read(reader) : undefined
  const firstLevel = level >= featureLevels.firstLevel ? reader.varint() : 0
  const tenantSeparator = level >= featureLevels.sharedTenants ? separatorField.read(reader) : ''
  const moves = [...table.moves, ...further]
  return {
    ...table,
    moves,
    ...(recovery && { recovery }),
    ...(rejectedVersions && { rejectedVersions }),
    ...(stableVersions && { stableVersions }),
    ...(replacedAtMs && { replacedAtMs }),
    ...(incarnations && { incarnations }),
    ...(closure && { closure }),
    ...(suspended && { suspended }),
    ...(leakedKeys && { leakedKeys }),
    ...(olderNamespaces.length > 0 && { olderNamespaces }),
    ...(creations && { creations }),
    ...(firstLevel > 0 && { firstLevel }),
    ...(tenantSeparator && { tenantSeparator }),
    ...(cutoffs && { cutoffs }),
    ...(resumptions && { resumptions })
  }
}

/**
 * A 53-bit hash of a table's canonical bytes: two multiplicative hashes (the scheme of FNV-1a by
 * Fowler, Noll and Vo, with two multipliers), finished with MurmurHash3's mixer (Appleby) and
 * combined. Detects accidental differences; it does not protect against forgery. Two CRC-32
 * checksums with different seeds are not sufficient: if one of them collides, both do.
 */
export function contentHash(bytes: Uint8Array): number {
  let a = 0x811c9dc5
  let b = 0x9e3779b9
  for (let i = 0; i < bytes.length; i++) {
    const byte = bytes[i]!
    a = Math.imul(a ^ byte, 0x01000193)
    b = Math.imul(b ^ byte, 0x5bd1e995)
    b ^= b >>> 15
  }
  const high = mix(a ^ bytes.length) ^ Math.imul(mix(b), 3)
  const low = mix(b ^ high)
  return (high & 0x1fffff) * 0x1_0000_0000 + (low >>> 0)
}

function mix(value: number): number {
  let x = value
  x = Math.imul(x ^ (x >>> 16), 0x85ebca6b)
  x = Math.imul(x ^ (x >>> 13), 0xc2b2ae35)
  return (x ^ (x >>> 16)) >>> 0
}
