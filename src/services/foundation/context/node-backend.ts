import { ignoring, RingsetError } from '@ringset/base'
import { groupSession, parseSession } from '@ringset/protocol'
import type { AnswerKind, GroupExtras, PayloadOf, RequestKind } from '@ringset/protocol/packets'
import {
  AppendIdentity,
  allAnswered,
  BackendCalls,
  type BackendLink,
  backendGroup
} from '@ringset/sdk/internal/backend'
import {
  type Group,
  type GroupInfo,
  groupInfoOf,
  type ReadPage
} from '@ringset/sdk/internal/client'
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

  readonly #link: BackendLink

  constructor(ports: Pick<BackendLink, 'env' | 'route'>, request: SendRequest) {
    const link: BackendLink = {
      ...ports,
      deadlineMs: callDeadlineMs,
      ready: async () => {},
      isClosed: () => false,
      charge: chargedRequest
    }
    super(link)
    this.#link = link
    this.request = request
  }

  /** Like `group`, but `create` and `update` also change labels and members, in the same step. */
  groupWith(name: string, key: string | undefined, extras: GroupExtras): Group {
    return backendGroup(this.#link, this.path, name, { key }, extras)
  }

  /** A group's state with its labels, and the version that `GroupExtras.ifVersion` expects. */
  labelledGroup(name: string): Promise<GroupInfo & { labels: string[] }> {
    return this.path.run('group.info', undefined, async call => {
      const request = { uid: '', session: groupSession(name), invite: '' }
      const { labelled, ...info } = await call.request(name, 'GROUP_INFO', request)
      const { labels = [], labelChanges = 0 } = labelled ?? {}
      return { ...groupInfoOf(name, info), labels, version: info.version + labelChanges }
    })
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

  /** Rejects as a back end's message in the name of this user would. Nothing is stored. */
  async checkSender(uid: string, session: string): Promise<void> {
    const parts = parseSession(session)
    if (parts.type === 'p2p' && !parts.members.includes(uid)) throw new RingsetError('FORBIDDEN')
    if ((await this.erasure(uid)).state !== 'none') throw new RingsetError('UID_RETIRED')
    const message = new AppendIdentity().message({ uid, session, body: '' })
    // The router answers as for a user, but checks last the rules from which a back end is exempt.
    await this.request(parts.routingKey, 'APPEND_CHECK', message).catch(
      ignoring('SLOW_MODE', 'USER_DEACTIVATED', 'STORAGE_QUOTA_EXCEEDED')
    )
  }

  /** Whether a user is banned. Deactivated and erased users count as banned. */
  async isBanned(uid: string): Promise<boolean> {
    const { users } = await this.request(uid, 'LOOKUP', { uids: [uid] })
    return users[0]!.bannedSinceMs > 0
  }
}
