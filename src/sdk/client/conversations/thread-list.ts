import { type Summary, summaryIn } from '@ringset/protocol/content'
import type { Message, MessageHeader, ReadState } from '@ringset/protocol/packets'
import type { ClientEvents } from '../api.ts'
import type { Call } from '../calls.ts'
import type { Emitter } from '../emitter.ts'
import { changesMembership, groupEventOf } from '../groups/group-state.ts'
import { RepeatedRead } from '../live/repeated-read.ts'
import type { FollowedThread } from '../message-api.ts'

/** The maximum replies buffered until it is known whether the user follows their threads. */
const undecidedMax = 100

interface Reply {
  readonly session: string
  readonly root: number
  readonly msgid: number
}

/** The messages after `after` that a summary has replaced. */
interface Skipped {
  readonly session: string
  readonly after: number
  readonly summary: Summary
  readonly onUnread: (thread: FollowedThread) => void
}

/** Keeps the followed threads up to date, while the application listens to them or to `notify`. */
export class ThreadList {
  readonly #call: Call
  readonly #uid: () => string
  readonly #events: Emitter<ClientEvents>
  readonly #ended = new AbortController()
  readonly #read = new RepeatedRead(this.#ended.signal, () => {})
  /** The outdated sessions; an empty string means all. */
  readonly #outdated = new Set([''])
  readonly #versions = new Map<string, number>()
  #threads: readonly FollowedThread[] = []
  /**
   * Messages received since the pending request was sent. They may belong to threads that the
   * client will only learn about from the response.
   */
  #arrivals: [string, Message][] | undefined
  #undecided: { reply: Reply; notify: () => void }[] = []
  #skipped: Skipped[] = []

  constructor(call: Call, uid: () => string, events: Emitter<ClientEvents>) {
    this.#call = call
    this.#uid = uid
    this.#events = events
    events.on('reset', () => this.refresh())
  }

  /** @param session the session to refresh. Defaults to all sessions. */
  refresh(session = ''): void {
    this.#outdated.add(session)
    this.update()
  }

  /** Handles a session state from the cluster. Clearing a conversation also clears its threads. */
  stated({ session, threadsVersion, settings }: ReadState): void {
    const version = threadsVersion && threadsVersion + (settings?.clearedTo ?? 0)
    if (!version) return
    if (version === this.#versions.get(session) && !this.#mayHaveBroadcasts(session)) return
    this.#versions.set(session, version)
    this.refresh(session)
  }

  received(session: string, message: Message): void {
    this.#arrivals?.push([session, message])
    const summary = summaryIn(message)
    if (summary) this.#refreshSummarized(session, summary)
    else if (message.header) this.#refreshAffected(session, message.header)
    const event = groupEventOf(session, message)
    if (event && changesMembership(event, this.#uid())) this.refresh(session)
    // Sending moves the read cursor of the main timeline without a notice.
    const isOwn = this.#threads.length > 0 && message.from === this.#uid()
    if (isOwn && this.#hasBroadcasts(session)) this.refresh(session)
  }

  /**
   * Whether a session has unread broadcast replies, which are marked read along with the main
   * timeline.
   */
  #hasBroadcasts(session: string): boolean {
    return this.#threads.some(thread => thread.session === session && thread.broadcasts > 0)
  }

  #mayHaveBroadcasts(session: string): boolean {
    return this.#arrivals !== undefined || this.#hasBroadcasts(session)
  }

  #refreshSummarized(session: string, summary: Summary): void {
    if (this.#threads.some(thread => mayHaveReplies(thread, session, summary)))
      this.refresh(session)
  }

  #refreshAffected(session: string, header: MessageHeader): void {
    // Events of the group, expiries and disappearances have a kind and no target.
    const concernsAll = header.kind && !header.target
    const isAffected = (thread: FollowedThread) =>
      thread.session === session && (concernsAll || thread.root === header.thread?.root)
    if (this.#threads.some(isAffected)) this.refresh(session)
  }

  /**
   * Notifies of a reply once it is known to be unread. The client may learn that the user follows a
   * thread only after its first reply arrives.
   */
  notifyIfUnread(reply: Reply, notify: () => void): void {
    this.#undecided = [...this.#undecided, { reply, notify }].slice(-undecidedMax)
    this.update()
  }

  /**
   * Calls `onUnread` for each followed thread that may have unread replies among the skipped
   * messages.
   */
  findUnread(skipped: Skipped): void {
    this.#skipped = [...this.#skipped, skipped].slice(-undecidedMax)
    this.update()
  }

  end(): void {
    this.#ended.abort()
  }

  /** Reads the outdated sessions. */
  update(): void {
    if (!this.#events.hasListener('threads') && this.#undecided.length + this.#skipped.length === 0)
      return
    void this.#read.run(async () => {
      for (const session of this.#outdated) {
        this.#outdated.delete(session)
        const arrivals: [string, Message][] = []
        this.#arrivals = arrivals
        const { threads } = await this.#call('THREADS', { uid: this.#uid(), session }, {})
          .catch(error => {
            this.#outdated.add(session)
            throw error
          })
          .finally(() => {
            this.#arrivals = undefined
          })
        this.#threads = [
          ...threads,
          ...this.#threads.filter(thread => session && thread.session !== session)
        ]
        this.#events.emit('threads', this.#threads)
        for (const arrival of arrivals) this.received(...arrival)
      }
      for (const { session, after, summary, onUnread } of this.#skipped.splice(0)) {
        for (const thread of this.#threads) {
          const hasNews = thread.unread > 0 && thread.latest > after
          if (hasNews && mayHaveReplies(thread, session, summary)) onUnread(thread)
        }
      }
      this.#undecided = this.#undecided.filter(({ reply, notify }) => {
        const thread = this.#threads.find(
          thread => thread.session === reply.session && thread.root === reply.root
        )
        if (thread && reply.msgid > thread.readTo) notify()
        return !thread
      })
    })
  }
}

function mayHaveReplies(thread: FollowedThread, session: string, summary: Summary): boolean {
  if (thread.session !== session) return false
  return summary.covers === 'unlisted' || summary.replies.some(({ root }) => root === thread.root)
}
