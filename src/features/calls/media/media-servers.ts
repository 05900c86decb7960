import { createHash } from 'node:crypto'
import { errorBlaming, type Log, RingsetError, reasonOf } from '@ringset/base'
import { type ClusterConfig, readKeyFile } from '@ringset/control/config'
import { FailureLog } from '@ringset/net'
import { HttpClient } from '@ringset/net/http'
import { RecentAnswers } from '@ringset/services/routes'
import { Janus } from './janus.ts'
import type { MediaServer, Trunk } from './media-server.ts'

/** The configured media servers, and their health. */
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

  /** Whether the configuration has a server that an encoder can reach. */
  get acceptEncoders(): boolean {
    return this.#config.some(({ publicHost }) => publicHost)
  }

  /** Whether the configuration has any server. */
  get exist(): boolean {
    return this.#config.length > 0
  }

  /** Throws MEDIA_FAILED. */
  get(id = ''): MediaServer {
    const server = this.#servers.get(id)
    if (server === undefined)
      throw errorBlaming('caller', 'MEDIA_FAILED', 'the call has no media server')
    return server
  }

  /**
   * Describes the server's problem, or returns an empty string if it is healthy. The result may be
   * a second old.
   */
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

  /** Chooses a healthy server by rendezvous hashing. */
  async choose(call: {
    id: string
    hasEncoder?: boolean | undefined
  }): Promise<string | undefined> {
    for (const { id, publicHost } of this.#rankedFor(call.id)) {
      if ((publicHost || !call.hasEncoder) && (await this.problemOf(id)) === '') return id
    }
    return undefined
  }

  /** Like `choose`, among the servers that pass `checkMixer`. Rejects with MEDIA_FAILED. */
  async chooseMixer(callId: string): Promise<{ server: string; linkTimeoutMs: number }> {
    for (const { id: server } of this.#rankedFor(callId)) {
      if ((await this.problemOf(server)) !== '') continue
      try {
        return { server, ...(await this.get(server).checkMixer()) }
      } catch (error) {
        this.#failures.warn(server, { server, reason: reasonOf(error) })
      }
    }
    throw new RingsetError('MEDIA_FAILED', 'no media server is configured for phone conferences')
  }

  #rankedFor(callId: string) {
    const rankOf = ({ id }: { id: string }) =>
      createHash('sha256').update(`${callId} ${id}`).digest().readUInt32BE()
    return this.#config.toSorted((a, b) => rankOf(a) - rankOf(b))
  }

  close(): void {
    this.#http.close()
  }
}

/** The account at the SIP trunk, which must be configured. Throws if its password is unreadable. */
export function trunkOf({ calls }: Pick<ClusterConfig, 'calls'>): Trunk {
  const { trunk, user, passwordFile } = calls.phone
  return { host: trunk!, user: user!, password: passwordFile && readKeyFile(passwordFile) }
}
