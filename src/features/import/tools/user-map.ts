import { RingsetError } from '@ringset/base'
import {
  isMistypedAddress,
  readUser,
  splitList,
  type TypedUser,
  Unreadable
} from '@ringset/base/input'
import type { ApiCalls } from '@ringset/net/rpc'
import type { SlackUser } from './slack-export.ts'

export interface MappedUser extends TypedUser {
  /** Its line in the file, from 1. */
  readonly line: number
}

/** The users that the operator has chosen, by Slack id or name. */
export type UserMap = ReadonlyMap<string, MappedUser>

export const refusedLine = (line: number, problem: string): RingsetError =>
  new RingsetError('USAGE', `--user-map, line ${line}: ${problem}`)

/** What spreadsheets and people write for a missing value, and a number that lost its digits. */
const placeholder =
  /^(0([.,]0+)?|[-–—?_.]+|#.*|n\/?a|nan|none|null|false|true|tbd|unknown|\d[.,]\d+e\+\d+)$/i

/** Why nobody is likely to have this uid; undefined if it is plausible. */
function doubtAbout(uid: string): string | undefined {
  if (placeholder.test(uid)) return 'stands for a missing value: remove the line'
  return isMistypedAddress(uid) ? 'is not a valid address: correct it' : undefined
}

/** Reads lines such as `ann.lee ann@example.org`. Throws USAGE, with the line. */
export function readUserMap(text: string): UserMap {
  const map = new Map<string, MappedUser>()
  for (const [i, whole] of text.split(/\r\n?|\n/).entries()) {
    const line = i + 1
    const withoutArrow = whole.replace(/^([^"]*?)(?:[-=]>|→|\s=\s|:\s)/, '$1 ')
    const items = splitList(withoutArrow, { splitsAtSpaces: true }).map(item => item.text)
    const comment = items.findIndex(item => /^(#|\/\/)/.test(item))
    const fields = comment < 0 ? items : items.slice(0, comment)
    if (fields.length === 0) continue
    // `Ann Lee <ann@example.org>` is one user.
    const words = fields.slice(1, -1)
    if (fields.at(-1)!.startsWith('<') && !words.join().includes('@'))
      fields.splice(1, words.length)
    if (fields.length !== 2) {
      const advice = 'put a uid that contains a space in double quotes'
      throw refusedLine(
        line,
        `expected a Slack name and a uid, not ${fields.length} fields; ${advice}`
      )
    }
    const [slack, user] = fields.map(field => {
      try {
        return readUser(field)
      } catch (error) {
        throw error instanceof Unreadable ? refusedLine(line, error.problem) : error
      }
    })
    // A spreadsheet may quote all cells, so quotes count only if the Slack name has none.
    const doubt =
      user!.kind === 'exact' && slack!.kind !== 'exact' ? undefined : doubtAbout(user!.name)
    if (doubt !== undefined) {
      const advice = 'or put only the uid in double quotes if you mean it'
      throw refusedLine(line, `${JSON.stringify(user!.name)} ${doubt}, ${advice}`)
    }
    const earlier = map.get(slack!.name)
    if (earlier !== undefined && earlier.name !== user!.name)
      throw refusedLine(line, `line ${earlier.line} has another uid for ${slack!.name}`)
    map.set(slack!.name, { ...user!, line })
  }
  return map
}

/**
 * Finds each line's Slack user, and the holder of each handle. The result is keyed by Slack id.
 * Rejects with USAGE.
 */
export async function resolveUserMap(
  map: UserMap,
  users: readonly SlackUser[],
  api: ApiCalls,
  prefix: string
): Promise<UserMap> {
  const byId = new Map<string, MappedUser>()
  for (const [slackName, user] of map) {
    const { line } = user
    const lower = slackName.toLowerCase()
    const found = users.filter(
      ({ id, handle }) => id === slackName || handle.toLowerCase() === lower
    )
    if (found.length !== 1)
      throw refusedLine(
        line,
        `the export has ${found.length} users matching ${JSON.stringify(slackName)}`
      )
    let { name } = user
    if (user.kind === 'handle') {
      const query = { uid: prefix || undefined, handle: `@${name}` }
      const [holder] = (await api.findProfiles(query)).profiles
      if (holder === undefined) throw refusedLine(line, `no user has the handle @${name}`)
      name = holder.uid
    }
    const earlier = byId.get(found[0]!.id)
    if (earlier !== undefined && earlier.name !== name)
      throw refusedLine(line, `line ${earlier.line} has another uid for ${slackName}`)
    byId.set(found[0]!.id, { ...user, name })
  }
  return byId
}
