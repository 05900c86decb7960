import type { AnswerKind, PayloadOf, RequestKind } from '@ringset/protocol/packets'
import { allAnswered, BackendCalls, type BackendLink } from '@ringset/sdk/internal/backend'
import type { ReadPage } from '@ringset/sdk/internal/client'
import { chargedRequest } from '../budgets/call-work.ts'

/** Sends a request to the set of a uid, group, room or slot. */
export type SendRequest = <K extends RequestKind>(
  name: string | number,
  kind: K,
  payload: PayloadOf<K>
) => Promise<PayloadOf<AnswerKind<K>>>

export type PageRange = Pick<PayloadOf<'HISTORY_READ'>, 'uid' | 'session' | 'from' | 'limit'>

/** The deadline for a service call, including retries. */
export const callDeadlineMs = 10_000

/** The calls of `LogicClient`, sent over the node's peer links. */
export class NodeBackend extends BackendCalls {
  readonly request: SendRequest

  constructor(link: Pick<BackendLink, 'env' | 'route'>, request: SendRequest) {
    super({
      ...link,
      deadlineMs: callDeadlineMs,
      ready: async () => {},
      isClosed: () => false,
      charge: chargedRequest
    })
    this.request = request
  }

  /**
   * Reads a page from the session's home set, or from the user's copy while the home set is down.
   */
  readPage({ uid, session, from, limit }: PageRange): ReturnType<ReadPage> {
    return this.path.run('readPage', undefined, call =>
      this.pageReader(call, uid, session)(from, limit)
    )
  }

  /** One session's newest msgid; 0 if it has no messages. */
  async latestOf(session: string): Promise<number> {
    return allAnswered(await this.latest([session]))[0]!.msgid
  }

  /** Whether a user is banned. Deactivated and erased users count as banned. */
  async isBanned(uid: string): Promise<boolean> {
    const { users } = await this.request(uid, 'LOOKUP', { uids: [uid] })
    return users[0]!.bannedSinceMs > 0
  }
}
