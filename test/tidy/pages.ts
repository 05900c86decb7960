import { createRequire } from 'node:module'
import { type KindName, kinds } from '../../src/protocol/packets/kinds.ts'
import {
  conversation,
  cursor,
  historyPage,
  leaderHint,
  message,
  notice,
  page,
  readState,
  route,
  sessionState,
  visibility
} from '../../src/protocol/packets/layouts.ts'
import { mutants } from '../../src/verify/sim/mutants/registry.ts'
import { brokenBuilds } from '../broken-build/builds.ts'
import { edits } from '../broken-build/edits.ts'
import { wrongPackets } from '../broken-build/wrong-packets.ts'

const layouts = {
  message,
  route,
  cursor,
  page,
  historyPage,
  readState,
  notice,
  conversation,
  sessionState,
  visibility,
  leaderHint
}

/**
 * docs/protocol.md with the numbers and fields of the code in the rows of its kind tables;
 * directions and remarks stay. Throws when a kind has no row or a row no kind.
 */
export function withKinds(protocolPage: string): string {
  const missing = new Set<string>([...Object.keys(kinds), ...Object.keys(layouts)])
  const take = (name: string): void => {
    if (!missing.delete(name)) throw new Error(`${name} is no kind or layout, or has two rows`)
  }
  const lines = protocolPage.split('\n').map(line => {
    const row = /^\| (?:-|\d+) \| `([A-Z_]+)` \| ([^|]*) \| [^|]* \| ([^|]*) \|$/.exec(line)
    if (row !== null) {
      const [, name = '', direction, about] = row
      take(name)
      const { number, payload } = kinds[name as KindName]
      return `| ${number} | \`${name}\` | ${direction} | ${fieldsCell(payload)} | ${about} |`
    }
    const layout = /^\| `([a-z]\w+)` \| [^|]* \|$/.exec(line)?.[1]
    if (layout === undefined || !(layout in layouts)) return line
    take(layout)
    return `| \`${layout}\` | ${partsCell(layouts[layout as keyof typeof layouts].parts)} |`
  })
  if (missing.size > 0)
    throw new Error(`docs/protocol.md has no row for ${[...missing].join(', ')}`)
  return lines.join('\n')
}

function fieldsCell({ type, parts }: { type: string; parts: readonly string[] }): string {
  if (type in layouts) return `\`${type}\``
  return parts.length === 0 ? '–' : partsCell(parts)
}

function partsCell(parts: readonly string[]): string {
  return parts.map(part => `\`${part}\``).join(', ')
}

interface LayerRule {
  readonly name: string
  /** The folders that the layer may import. */
  readonly comment?: string
}

/** `src/` folder → folders it may import, as .dependency-cruiser.cjs has them. */
export function layers(): Map<string, string> {
  const load = createRequire(import.meta.url)
  const { forbidden } = load('../../.dependency-cruiser.cjs') as { forbidden: LayerRule[] }
  const found = new Map<string, string>()
  for (const { name, comment = '' } of forbidden) {
    if (name.startsWith('layer-')) found.set(name.slice('layer-'.length), comment)
  }
  return found
}

/** docs/architecture.md with the third column of its layer table as the rules have it. */
export function withLayers(architecturePage: string): string {
  const rules = layers()
  const seen: string[] = []
  const lines = architecturePage.split('\n').map(line => {
    const row = /^\| `([\w/]+)` \| ([^|]*) \| [^|]* \|$/.exec(line)
    const allowed = rules.get(row?.[1] ?? '')
    if (row === null || allowed === undefined) return line
    seen.push(row[1]!)
    return `| \`${row[1]}\` | ${row[2]} | ${allowed || '–'} |`
  })
  const wanted = [...rules.keys()]
  if (seen.join() !== wanted.join()) {
    throw new Error(
      `the layer table has rows for ${seen.join(', ')} instead of ${wanted.join(', ')}`
    )
  }
  return lines.join('\n')
}

/** docs/testing.md with a row for each complaint, and for each other broken build. */
export function withDefects(testingPage: string): string {
  const noticeable = [...mutants, ...wrongPackets, ...edits].filter(one => one.complaint)
  const complaints = noticeable.map(({ name, complaint, breaks, noticedBy }) => {
    const simulated = typeof noticedBy === 'string' ? [] : noticedBy
    const build = brokenBuilds.find(one => one.name === name)
    const drill = build ? `\`${build.scenario}\`: ${checksCell(build.noticedBy)}` : '–'
    return `| ${complaint} | \`${name}\`: ${breaks} | ${checksCell(simulated)} | ${drill} |`
  })
  const others = brokenBuilds
    .filter(({ name }) => !noticeable.some(one => one.name === name))
    .map(one => `| \`${one.name}\` | \`${one.scenario}\` | ${checksCell(one.noticedBy)} |`)
  const page = withRows(testingPage, '| rule broken | drill | noticed by |', others)
  return withRows(page, '| complaint | defect | simulation | shortest drill |', complaints)
}

/** Replaces the rows of the table that has this first line. */
function withRows(page: string, head: string, rows: readonly string[]): string {
  const lines = page.split('\n')
  const at = lines.indexOf(head)
  if (at < 0) throw new Error(`the page has no table that begins with ${head}`)
  return [...lines.slice(0, at + 2), ...rows, ...lines.slice(lines.indexOf('', at))].join('\n')
}

const checksCell = (checks: readonly string[]): string =>
  checks.map(check => `\`${check}\``).join(', ') || '–'
