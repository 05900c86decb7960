import { createRequire } from 'node:module'
import { errorCodes, toolErrors } from '@ringset/base'
import {
  conversation,
  device,
  groupChange,
  groupSettings,
  type KindName,
  kinds,
  message,
  messageHeader,
  roomMessage,
  roomSettings,
  route,
  sessionState,
  userLevel,
  visibility
} from '@ringset/protocol/packets'
import { summary } from '../../src/protocol/content/summary.ts'
import {
  conversationPatch,
  conversationSettings,
  inboxFilter,
  messageStatus,
  privacy,
  replySummary,
  threadLink,
  unreadTotals
} from '../../src/protocol/packets/conversation-layouts.ts'
import {
  groupEvent,
  groupInfo,
  groupMember,
  groupSummary,
  memberFilter,
  msgidRange,
  settingsPatch
} from '../../src/protocol/packets/group-layouts.ts'
import {
  cursor,
  groupReceipt,
  historyPage,
  leaderHint,
  notice,
  page,
  position,
  readState
} from '../../src/protocol/packets/layouts.ts'

/** The named layouts that packets refer to. */
export const layouts = {
  roomMessage,
  roomSettings,
  message,
  messageHeader,
  messageStatus,
  threadLink,
  replySummary,
  conversationSettings,
  conversationPatch,
  userLevel,
  inboxFilter,
  unreadTotals,
  privacy,
  route,
  cursor,
  position,
  device,
  page,
  historyPage,
  readState,
  groupReceipt,
  notice,
  conversation,
  sessionState,
  visibility,
  leaderHint,
  groupSettings,
  settingsPatch,
  groupChange,
  summary,
  memberFilter,
  groupEvent,
  groupInfo,
  groupMember,
  groupSummary,
  msgidRange
}

/**
 * Updates the packet kind tables in docs/reference/protocol.md with the numbers and fields from the
 * code, keeping the directions and remarks. Throws when a row has no kind, or when a kind has no
 * row and is not in the list of internal kinds.
 */
export function withKinds(protocolPage: string): string {
  const missing = new Set<string>([...Object.keys(kinds), ...Object.keys(layouts)])
  const take = (name: string): void => {
    if (!missing.delete(name)) throw new Error(`${name} is no kind or layout, or has two rows`)
  }
  const [internalKinds = ''] = /^Kinds: [^.]+/m.exec(protocolPage) ?? []
  for (const name of internalKinds.match(/[A-Z_]{2,}/g) ?? []) {
    take(name)
    missing.delete(`${name}_OK`)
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
    throw new Error(`docs/reference/protocol.md has no row for ${[...missing].join(', ')}`)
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

/** Package in `src/` → the others that it may import, by .dependency-cruiser.cjs. */
function layers(): Map<string, Set<string>> {
  const load = createRequire(import.meta.url)
  const { forbidden } = load('../../.dependency-cruiser.cjs') as { forbidden: LayerRule[] }
  const top = (folder: string) => folder.split('/')[0]!
  const found = new Map<string, Set<string>>()
  for (const { name, comment = '' } of forbidden) {
    if (!name.startsWith('layer-')) continue
    const folder = top(name.slice('layer-'.length))
    const others = (comment.match(/[\w/-]+/g) ?? []).map(top).filter(other => other !== folder)
    found.set(folder, new Set([...(found.get(folder) ?? []), ...others]))
  }
  return found
}

/**
 * docs/architecture.md with the diagram of the enforced layers. Throws unless its table has a row
 * for each package, below the rows of all packages that it may import.
 */
export function withLayers(architecturePage: string): string {
  const rules = layers()
  const reachable = new Map<string, string[]>()
  const arrows: string[] = []
  for (const [, folder = ''] of architecturePage.matchAll(/^\| `([\w-]+)\/` \|/gm)) {
    const imported = [...(rules.get(folder) ?? [])].sort()
    const indirect = imported.flatMap(other => {
      if (!reachable.has(other)) throw new Error(`${folder} may import the higher layer ${other}`)
      return reachable.get(other)!
    })
    reachable.set(folder, [...new Set([...imported, ...indirect])])
    const direct = imported.filter(other => !indirect.includes(other))
    if (direct.length > 0) arrows.unshift(`  ${folder} --> ${direct.join(' & ')}\n`)
  }
  if ([...reachable.keys()].sort().join() !== [...rules.keys()].sort().join()) {
    throw new Error(`the table of layers needs one row each for ${[...rules.keys()].join(', ')}`)
  }
  return architecturePage.replace(/(?<=%% layers\n)[^`]*/, arrows.join(''))
}

/** src/sdk/python/ringset/error_codes.py */
export function pythonErrorCodes(): string {
  const flag = (value: boolean): string => (value ? 'True' : 'False')
  const rows = Object.entries(errorCodes)
    .filter(([code]) => !(code in toolErrors))
    .map(([name, { number, outcome, retry, summary, remedy }]) => {
      const texts = [summary, remedy].map(text => JSON.stringify(text)).join(', ')
      return `    "${name}": (${number}, ${flag(outcome === 'unknown')}, ${flag(retry)}, ${texts}),\n`
    })
  const about =
    '# Generated by `npm run docs`. Number, unknown effect, a retry may help, summary, remedy.'
  return `${about}\nCODES: dict[str, tuple[int, bool, bool, str, str]] = {\n${rows.join('')}}\n`
}
