import { RingsetError } from '@ringset/base'
import type { SinkConfig } from '@ringset/control/config'
import { changeOf, type RequestOf, type ResponseOf } from '@ringset/control/interface'
import { parseSession } from '@ringset/protocol'
import { isProduction } from '@ringset/routing-table'
import {
  Archive,
  acceptGaps,
  afterErasure,
  checkServer,
  type Decoded,
  decoded,
  fence,
  fillGaps,
  finish,
  listGaps,
  readRanges,
  replaceMessages,
  requestRefill,
  type Sql,
  sweep,
  UnrecordedGaps,
  whileFenced
} from '@ringset/services/adapters'
import type { RouteHandler } from '../control/route-handler.ts'
import type { NodeParts } from '../node-parts.ts'

/** The statement timeout, which is shorter than the control call's timeout. */
const timeoutMs = 6_000
const page = { limit: 1_000, limitBytes: 512 * 1024 }
const rangesMax = 100

/** Reads and repairs the archive for an operator, who has no database credentials. */
export class ArchiveHandler {
  readonly #archive: Archive
  readonly #keeper: NodeParts['keeper']
  readonly #routes: RouteHandler

  constructor(sink: SinkConfig, { keeper }: NodeParts, routes: RouteHandler) {
    this.#archive = new Archive({ ...sink, timeoutMs, connections: 2 }, () => keeper.view().table)
    this.#keeper = keeper
    this.#routes = routes
  }

  async get({ after, checksServer }: RequestOf<'getArchive'>): Promise<ResponseOf<'getArchive'>> {
    const empty = { owner: '', isOwn: false, gaps: [], hasAbandoned: false }
    if (checksServer) await this.#archive.database.transaction('write', checkServer)
    try {
      return await this.#archive.read(async ({ sql, owner, isOwn }) => {
        const gaps = await listGaps(sql, after, page.limit)
        const hasAbandoned = (await sql('SELECT 1 FROM abandoned_messages LIMIT 1')).length > 0
        return { owner: owner.id, isOwn, gaps, hasAbandoned }
      })
    } catch (error) {
      if (error instanceof RingsetError && error.code === 'ARCHIVE_BEHIND') return empty
      throw error
    }
  }

  async read({ ranges }: RequestOf<'readArchive'>): Promise<ResponseOf<'readArchive'>> {
    if (ranges.length > rangesMax) throw new RingsetError('USAGE', 'too many ranges')
    try {
      const { messages, gaps, rest } = await this.#archive.read(snapshot => {
        if (snapshot.isOwn) return readRanges(snapshot, ranges, page)
        const text = `cluster ${snapshot.owner.id} may have changed the archive; --no-archive backs up the rest`
        throw new RingsetError('ARCHIVE_NOT_OWNED', text)
      })
      return { messages: [...messages], gaps: [...gaps], rest: [...rest] }
    } catch (error) {
      if (error instanceof UnrecordedGaps)
        await requestRefill(this.#archive, this.#keeper.view(), error.sessions)
      throw error
    }
  }

  async fill({ messages, replaces }: RequestOf<'fillArchive'>): Promise<ResponseOf<'fillArchive'>> {
    const rows = await this.#withErasures(messages.map(decoded))
    if (!replaces) return { stored: await this.#write(sql => fillGaps(sql, rows)) }
    await whileFenced(this.#archive, sql => replaceMessages(sql, rows))
    return { stored: rows.length }
  }

  async take(request: RequestOf<'takeArchive'>): Promise<ResponseOf<'takeArchive'>> {
    const step = changeOf(['fence', 'sweep', 'finish'], request.step)
    const extentOf = (session: string) =>
      this.#routes.call(parseSession(session).routingKey, 'EXTENT', { session })
    if (step === 'sweep') return { next: await sweep(this.#archive, request.after, extentOf) }
    await (step === 'fence' ? fence : finish)(this.#archive)
    return {}
  }

  async acceptLoss({ ranges }: RequestOf<'acceptArchiveLoss'>): Promise<object> {
    await this.#write(sql => acceptGaps(sql, ranges))
    return {}
  }

  #write<T>(work: (sql: Sql) => Promise<T>): Promise<T> {
    if (isProduction(this.#keeper.view().table)) return this.#archive.write(work)
    throw new RingsetError(
      'ARCHIVE_NOT_OWNED',
      'only a production cluster can write to the archive'
    )
  }

  async #withErasures(rows: readonly Decoded[]): Promise<Decoded[]> {
    const senders = new Set(rows.flatMap(({ message }) => message.from || []))
    const times = [...senders].map(async uid => {
      const { erasure } = await this.#routes.call(uid, 'USER_DATA', {
        uid,
        groups: false,
        skip: 0,
        limit: 0
      })
      return [uid, erasure.isRunning ? Date.now() : erasure.finishedAtMs] as const
    })
    const erasedAtMs = new Map(await Promise.all(times))
    return rows.map(row => afterErasure(row, erasedAtMs.get(row.message.from) ?? 0))
  }
}
