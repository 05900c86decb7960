import type { ErrorCode } from '@ringset/base'
import {
  conversationLimits,
  headerLimits,
  type Message,
  messageKinds,
  type PayloadOf
} from '@ringset/protocol/packets'
import { mayRead } from '#conversation/groups/state/member.ts'
import type { Host } from '#conversation/host.ts'
import { sessionRowOf } from '#conversation/messages/leader/user-views.ts'
import { effectOf } from '#conversation/messages/state/amendment-rules.ts'
import { noBody } from '#conversation/messages/state/amendments.ts'
import type { ArchivedTarget } from '#kernel/state/commands/append-layout.ts'
import { type ArchivedMessages, isInArchive, readOneArchived } from './archived-messages.ts'

type Amendment = Pick<PayloadOf<'APPEND'>, 'session' | 'uid' | 'header' | 'body'>
type Done = (found: ArchivedTarget | ErrorCode) => void

/** Maximum amendments waiting for the archive, in total and per user. */
const waitingMax = { all: 256, user: 16 } as const

/** The target of an amendment, or the root of a reply; 0 for none. */
const targetOf = ({ header }: Amendment): number => header?.thread?.root ?? header?.target ?? 0

/** Fetches amendment targets from the archive. Runs in the session's home set. */
export class ArchivedTargets {
  readonly #host: Host
  #waiting: { readonly sent: Amendment; readonly done: Done }[] = []

  constructor(host: Host) {
    this.#host = host
  }

  /** Whether a message amends an archived message. Archived messages cannot be pinned. */
  isNeededFor(sent: Amendment): boolean {
    const kind = sent.header?.kind
    if (kind === messageKinds.pin || kind === messageKinds.unpin) return false
    return isInArchive(this.#host, sessionRowOf(this.#host, sent.session), targetOf(sent))
  }

  /**
   * Reads the target of an amendment. Requests for one target share a read, so that a request and
   * its retry have the same result.
   */
  fetch(sent: Amendment, done: Done): void {
    const { session, uid } = sent
    const target = targetOf(sent)
    const own = this.#waiting.filter(other => other.sent.uid === uid)
    const isFull = this.#waiting.length >= waitingMax.all || own.length >= waitingMax.user
    if (isFull) {
      done('OVERLOADED')
      return
    }
    const shares = (other: { sent: Amendment }): boolean =>
      other.sent.session === session && targetOf(other.sent) === target
    const isReading = this.#waiting.some(shares)
    this.#waiting.push({ sent, done })
    if (isReading) return
    readOneArchived(this.#host, session, target, found => {
      const served = this.#waiting.filter(shares)
      this.#waiting = this.#waiting.filter(other => !shares(other))
      for (const one of served) {
        one.done(found === undefined ? 'ARCHIVE_UNAVAILABLE' : this.#describe(found, one.sent))
      }
    })
  }

  #describe(found: ArchivedMessages, sent: Amendment): ArchivedTarget | ErrorCode {
    if (found.hasGap) return 'ARCHIVE_UNAVAILABLE'
    const { amendments, rows, row } = found
    const target = found.read(targetOf(sent))
    if (target === undefined || !this.isNeededFor(sent)) return 'MESSAGE_NOT_FOUND'
    const edits = amendments.ofMessage(rows, row, target.msgid).edits.map(({ msgid }) => msgid)
    return {
      asOf: row.latest,
      target: { ...(this.#readableReply(found, sent, target) ?? target), body: noBody },
      edits: edits.filter(msgid => msgid >= row.first).slice(-headerLimits.edits),
      effect: this.#effectOf(found, sent)
    }
  }

  /**
   * Lets a thread continue without its root. If the sender of a reply can read an earlier reply,
   * that reply stands in for the root, with the root's author.
   */
  #readableReply(found: ArchivedMessages, sent: Amendment, root: Message): Message | undefined {
    if (sent.header?.thread === undefined) return undefined
    const member = this.#host.machine.groups.member(this.#host.rows, found.row, sent.uid)
    const reply = found
      .repliesTo(root.msgid, sent.uid)
      .find(({ msgid }) => member === undefined || mayRead(member, msgid))
    return reply && { ...root, msgid: reply.msgid, header: undefined }
  }

  #effectOf(
    { amendments, rows, row }: ArchivedMessages,
    sent: Amendment
  ): ArchivedTarget['effect'] {
    const { kind, target } = sent.header!
    if (kind === messageKinds.recall || kind === messageKinds.content) return 'changes'
    const effect = effectOf(amendments, rows, row, { ...sent, from: sent.uid })
    if (effect === false) return 'none'
    if (effect === 'TOO_MANY_EDITS') return effect
    // The late-amendment index also contains removed reactions, so its size needs a limit too.
    const { length } = this.#host.machine.amendments.late.msgids(this.#host.rows, row, target)
    const isFull = kind === messageKinds.reaction && length >= conversationLimits.reactions
    return effect === true && !isFull ? 'changes' : 'TOO_MANY_REACTIONS'
  }
}
