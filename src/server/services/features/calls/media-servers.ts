import { createHash } from 'node:crypto'
import { RingsetError, reasonOf } from '@ringset/core/base/errors.ts'
import type { Log } from '@ringset/core/base/ports.ts'
import { FailureLog } from '@ringset/net/failure-log.ts'
import { HttpClient } from '@ringset/net/http-client.ts'
import type { ClusterConfig } from '#config/schema/schema.ts'
import { readKeyFile } from '#config/secrets.ts'
import { RecentAnswers } from '../../foundation/callers/recent-answers.ts'
import { Janus } from './janus.ts'
import type { MediaServer } from './media-server.ts'

/** The configured media servers, and which of them work. */
export class MediaServers {
  readonly #config: ClusterConfig['calls']['mediaServers']
  readonly #http = new HttpClient()
  readonly #servers = new Map<string, MediaServer>()
  readonly #problems: RecentAnswers<string>
  readonly #failures: FailureLog

  constructor({ calls }: ClusterConfig, nowMs: () => number, log: Log) {
    this.#config = calls.mediaServers
    this.#problems = new RecentAnswers(nowMs)
    this.#failures = new FailureLog(log, 'media_server_failed')
    for (const { id, url, secretFile } of calls.mediaServers) {
      let secret: string | undefined
      this.#servers.set(
        id,
        new Janus(url!, () => (secret ??= readKeyFile(secretFile!)), this.#http)
      )
    }
  }

  /** Throws MEDIA_FAILED. */
  get(id = ''): MediaServer {
    const server = this.#servers.get(id)
    if (server === undefined) throw new RingsetError('MEDIA_FAILED', 'the call has no media server')
    return server
  }

  /** Empty if the server works. The result may be a second old. */
  problemOf(id: string): Promise<string> {
    const check = async () => await this.get(id).check()
    return this.#problems.get(id, () =>
      check()
        .catch(check)
        .then(
          () => '',
          error => {
            const reason = reasonOf(error.cause ?? error)
            this.#failures.warn(id, { server: id, reason })
            return reason
          }
        )
    )
  }

  /** A server that works, by rendezvous hashing. */
  async choose(call: {
    id: string
    hasEncoder?: boolean | undefined
  }): Promise<string | undefined> {
    const rankOf = (id: string) =>
      createHash('sha256').update(`${call.id} ${id}`).digest().readUInt32BE()
    const ids = this.#config.filter(one => one.publicHost || !call.hasEncoder).map(({ id }) => id)
    for (const id of ids.sort((a, b) => rankOf(a) - rankOf(b))) {
      if ((await this.problemOf(id)) === '') return id
    }
    return undefined
  }

  close(): void {
    this.#http.close()
  }
}
