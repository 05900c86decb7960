import { groupSession, p2pSession } from '@ringset/protocol'
import {
  attacker,
  memberOf,
  type Place,
  peerOf,
  places,
  targetMsgid,
  wideFields
} from './hostile-state.ts'
import type { Shape } from './shapes.ts'

/** A request. `make` gets a new number each time, so that no request is a duplicate. */
export interface Input {
  readonly name: string
  make(n: number): unknown
}

interface Scene {
  readonly place: Place
  readonly uid: string
  readonly n: number
}

type Make = (scene: Scene) => unknown

/** Values that make a request reach the hostile state, by the names of their fields. */
const conventions: Readonly<Record<string, Make>> = {
  uid: ({ uid }) => uid,
  owner: ({ uid }) => uid,
  from: ({ uid }) => uid,
  group: ({ place }) => place,
  session: ({ place }) => groupSession(place),
  place: ({ place }) => groupSession(place),
  msgid: () => targetMsgid,
  root: () => targetMsgid,
  emoji: () => '👍',
  words: () => 'absent',
  waitSeconds: () => 0,
  clientMsgId: ({ n }) => n,
  leg: () => 'abcdef012345',
  nonce: ({ n }) => n
}
/** A request has only one of these fields. */
const alternatives = [
  ['group', 'session', 'to'],
  ['text', 'content', 'data']
]
/** Sizes that are tried for a value without a declared limit, or with a higher one. */
const textSizes = [64, 256, 65_000, 1_000_000]
const listSizes = [200, 5_900, 260_000]
const numbers = [1, 100, 200, 1_000, 5_000]
const requestBytes = 1024 * 1024

const textUnits = {
  escaped: '\u0001',
  marks: '\u0301\u0316',
  words: 'a ',
  scripts: 'ǅ界 ',
  tokens: ':1'
}
/** Prefixes and words that match nothing, so that a search must examine all that it has. */
const misses = {
  'in ASCII': 'zz',
  'in two bytes': 'é',
  'in three bytes': '世',
  'in four bytes': '👍',
  'by its last letter': memberOf(0).replace('0', 'é')
}
const filled = (unit: string, bytes: number): string =>
  unit.repeat(Math.floor(bytes / Buffer.byteLength(unit)))
const nested = (levels: number): object => (levels === 1 ? {} : { a: nested(levels - 1) })
const upTo = (sizes: readonly number[], max: number): number[] => [
  ...new Set(sizes.map(size => Math.min(size, max)))
]

/** The smallest request that is likely to succeed. */
function plainOf(shape: Shape, name: string, scene: Scene): unknown {
  // An empty session stands for all conversations.
  if (shape.type === 'text' && shape.plain === '') return ''
  const convention = conventions[name]?.(scene)
  const type = { text: 'string', number: 'number' }[shape.type as string]
  if (typeof convention === type) return convention
  if (shape.type === 'list') return [itemOf(shape.item, name, scene, 0)]
  if (shape.type === 'json') return {}
  if (shape.type === 'fixed') return shape.plain
  if (shape.type === 'number') return name === 'id' ? scene.n : (shape.plain ?? 1)
  if (shape.type !== 'object')
    return shape.plain ?? (shape.type === 'bytes' ? Buffer.from('a') : 'a')
  const isWanted = (field: string): boolean =>
    shape.required.includes(field) ||
    (['from', 'group', 'session', 'text', 'waitSeconds', 'words'].includes(field) &&
      alternatives.every(
        all => !all.includes(field) || all.find(one => one in shape.fields) === field
      ))
  const fields = Object.entries(shape.fields).filter(([field]) => isWanted(field))
  return Object.fromEntries(fields.map(([field, one]) => [field, plainOf(one, field, scene)]))
}

/** The items of a list are different conversations of the attacker, or members of the crowd. */
function itemOf(shape: Shape, list: string, scene: Scene, i: number): unknown {
  const session = p2pSession(attacker, peerOf(i))
  if (shape.type === 'text')
    return /sessions|shown/.test(list) ? groupSession(places[i] ?? `${i}`) : memberOf(i)
  const plain = plainOf(shape, '', scene)
  return shape.type === 'object' && 'session' in shape.fields
    ? { ...(plain as object), session }
    : plain
}

/** The largest, deepest and most numerous values for one place in a request. */
function* extremesOf(shape: Shape, name: string): Generator<[string, Make]> {
  if (
    shape.type === 'text' &&
    /^(prefix|words|text)$/.test(name) &&
    (name !== 'text' || shape.max <= 256)
  ) {
    for (const [kind, text] of Object.entries(misses)) yield [`missing ${kind}`, () => text]
  }
  if (shape.type === 'text') {
    for (const bytes of upTo(textSizes, shape.max).filter(
      size => size > 256 || shape.max <= 256 || name === 'words'
    )) {
      for (const [kind, unit] of Object.entries(textUnits)) {
        // JSON uses six bytes for an escaped character.
        const size = kind === 'escaped' ? Math.min(bytes, requestBytes / 6.2) : bytes
        if (bytes <= 65_000 || kind === 'words' || kind === 'tokens')
          yield [`${bytes} bytes ${kind}`, () => filled(unit, size)]
      }
    }
  } else if (shape.type === 'bytes') {
    for (const bytes of upTo([4_096, 65_000], shape.max))
      yield [`${bytes} bytes`, () => Buffer.alloc(bytes, 1)]
  } else if (shape.type === 'number' && /limit|size|enough/i.test(name)) {
    for (const number of upTo(numbers, shape.max)) yield [`${number}`, () => number]
  } else if (shape.type === 'json') {
    for (const count of [1_000, 346_000]) yield [`${count} values`, () => wideFields(count)]
    const keys = Object.fromEntries(Array.from({ length: 1_000 }, (_, i) => [`k${i}`, i]))
    yield ['1000 keys', () => keys]
    for (const levels of [8, 30]) yield [`${levels} levels`, () => nested(levels)]
  } else if (shape.type === 'list') yield* extremeLists(shape, name)
  else if (shape.type === 'object') {
    for (const [field, one] of Object.entries(shape.fields)) {
      const others = alternatives.find(all => all.includes(field)) ?? []
      // Any identity other than the caller's would be rejected.
      if (field === 'uid' || field === 'from' || field === 'owner') continue
      for (const [label, make] of extremesOf(one, field)) {
        const makeAll: Make = scene => {
          const plain = Object.entries(plainOf(shape, name, scene) as object)
          const kept = plain.filter(
            ([key]) => shape.required.includes(key) || !others.includes(key)
          )
          return { ...Object.fromEntries(kept), [field]: make(scene) }
        }
        yield [`${field} ${label}`, makeAll]
      }
    }
  }
}

function* extremeLists(
  { item, max }: Shape & { type: 'list' },
  name: string
): Generator<[string, Make]> {
  const list =
    (length: number, make: (scene: Scene, i: number) => unknown): Make =>
    scene =>
      Array.from({ length }, (_, i) => make(scene, i))
  for (const length of upTo(listSizes.slice(0, -1).concat(10_000), max)) {
    yield [`${length} known`, list(length, (scene, i) => itemOf(item, name, scene, i))]
    if (item.type === 'text') yield [`${length} new`, list(length, ({ n }, i) => `${n % 1e6}-${i}`)]
  }
  const most = listSizes.at(-1)!
  if (item.type === 'text' && max > 10_000) yield [`${most} letters`, list(most, () => 'a')]
}

/**
 * The inputs for one operation. The plain request and those that ask for pages run in each place,
 * and the others in the large group.
 */
export function inputsOf(shape: Shape, uid: string): Input[] {
  const isPlaced =
    shape.type === 'object' && ['group', 'session', 'place'].some(name => name in shape.fields)
  const all: [string, Make][] = [
    ['plain', scene => plainOf(shape, '', scene)],
    ...extremesOf(shape, '')
  ]
  return all.flatMap(([label, make]) => {
    const isPage = /^(plain|(limit|pageSize|enough) \d+)$/.test(label)
    return (isPlaced && isPage ? places : (['crowd'] as const)).map(place => ({
      name: isPlaced ? `${label} in ${place}` : label,
      make: n => make({ place, uid, n })
    }))
  })
}
