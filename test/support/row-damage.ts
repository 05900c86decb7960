import { globSync } from 'node:fs'
import { RouterMachine } from '@ringset/router/rows'
import { readText, root } from '../tidy/files.ts'

type Rows = ReadonlyMap<string, Buffer>
type Changes = Map<string, Buffer | undefined>

/** The declared kinds of a router's rows. */
export const rowKinds: string[] = new RouterMachine().catalog.kinds().map(({ name }) => name)

export const kindOfRow = (key: string): string => key.split('/')[1]!

export const garbage: Buffer = Buffer.from([0xff, 0xff])

/** The ways in which a row can be wrong although its checksum is valid. */
export const damages = {
  removed: key => new Map([[key, undefined]]),
  changed(key, rows) {
    const value = Buffer.from(rows.get(key)!)
    value[Math.min(1, value.length - 1)]! ^= 0b101
    return new Map([[key, value]])
  },
  // It replaces another row of its kind, or else appears under a key that should not exist.
  duplicated(key, rows) {
    const other = [...rows.keys()].find(it => it !== key && kindOfRow(it) === kindOfRow(key))
    return new Map([[other ?? `${key}1`, rows.get(key)]])
  },
  garbled: key => new Map([[key, garbage]])
} satisfies Record<string, (key: string, rows: Rows) => Changes>

export type Damage = keyof typeof damages

export interface RecordedEntry {
  readonly data: Buffer
  /** The rows that the entry writes. */
  readonly written: Map<string, Buffer>
}

/** Reads a log in stored-formats/. */
export function logIn(path: string): RecordedEntry[] {
  const entries: RecordedEntry[] = []
  for (const line of readText(path).trimEnd().split('\n')) {
    const at = line.lastIndexOf(' ')
    const [name, hex] = [line.slice(0, at), line.slice(at + 1)]
    const bytes = Buffer.from(hex, 'hex')
    if (!name.startsWith(' ')) entries.push({ data: bytes, written: new Map() })
    else if (hex !== 'deleted') entries.at(-1)!.written.set(JSON.parse(name), bytes)
  }
  return entries
}

/** The routers' logs, which together have every command, and write every kind of row. */
export const recordedLogs: RecordedEntry[][] = globSync(
  'test/contract/stored-formats/{router,examples/*}.txt',
  { cwd: root }
)
  .sort()
  .reverse()
  .map(logIn)
