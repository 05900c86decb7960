import { counted } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'
import { Findings, quote } from './findings.ts'

interface Share {
  /** Line of the first delivery or page. */
  readonly line: number
  count: number
}

/** The `recipients` check: only members of a session receive or read its messages. */
export class Recipients {
  /** The messages that each user received, by session and uid. */
  readonly #shares = new Map<string, Map<string, Share>>()

  /** @param count the number of messages received or read. */
  got(session: string, uid: string, count: number, line: number): void {
    const shares = getOrInsert(this.#shares, session, () => new Map())
    const share = shares.get(uid)
    if (share === undefined) shares.set(uid, { line, count })
    else share.count += count
  }

  /**
   * Call once, after the last line.
   * @param membersOf returns a session's members, or an empty set if they are unknown.
   */
  check(membersOf: (session: string) => ReadonlySet<string>) {
    const findings = new Findings()
    for (const [session, shares] of this.#shares) {
      const members = membersOf(session)
      if (members.size === 0) continue
      for (const [uid, { line, count }] of shares) {
        findings.judged += count
        if (members.has(uid)) continue
        const what = `${counted(count, 'message')} of ${quote(session)}, first in line ${line}`
        findings.bad(() => `${quote(uid)} is not a member, but got ${what}`, count)
      }
    }
    return findings.check('recipients', 'received or read messages')
  }
}
