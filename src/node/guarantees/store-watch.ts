import { once } from 'node:events'
import type { IncomingMessage } from 'node:http'
import { request as httpsRequest } from 'node:https'
import { setTimeout as pause } from 'node:timers/promises'
import { backoffMs, RingsetError } from '@ringset/base'
import { parseJson } from '@ringset/base/input'
import {
  type ClusterConfig,
  installed,
  machinesOf,
  type NodeConfig,
  type StoreAccess,
  type StoreMember,
  storeAccessSchema,
  storeDataCentres,
  storePorts,
  volumesSchema
} from '@ringset/control/config'
import { textOf } from '@ringset/control/machine'
import { nodeServerName } from '@ringset/net'

const answerMs = 4_000
/** How long an upload waits for a second filer. */
const confirmMs = 10_000
const answerBytesMax = 64 * 1024 * 1024
const paths = { master: '/cluster/status', volume: '/status', filer: '/status' }

/**
 * Probes each component of the bundled SeaweedFS directly, because nginx would mask a failed
 * machine.
 */
export class StoreWatch {
  /**
   * The responses of the SeaweedFS machines. Undefined before the first responses, and without such
   * a store.
   */
  members: readonly StoreMember[] | undefined
  readonly #config: ClusterConfig
  readonly #node: NodeConfig
  #running: Promise<void> | undefined

  constructor(config: ClusterConfig, node: NodeConfig) {
    this.#config = config
    this.#node = node
  }

  /** Whether the cluster uses the bundled SeaweedFS. */
  get exists(): boolean {
    return this.#config.files.s3.credentialsFile === installed.storeKey
  }

  /**
   * Polls the store's machines, and never rejects. Concurrent calls share one round of requests.
   */
  check(): Promise<void> {
    this.#running ??= this.#askAll()
      .catch(() => {})
      .finally(() => {
        this.#running = undefined
      })
    return this.#running
  }

  /** Throws FILE_STORE_FAILED if an upload to the store would just hang. */
  async mustAcceptUploads(): Promise<void> {
    if (this.#canWrite()) return
    await this.check()
    if (this.#canWrite()) return
    throw new RingsetError('FILE_STORE_FAILED', 'too few file store machines are responding')
  }

  /**
   * Waits until two filers know an object. SeaweedFS acknowledges an upload with two copies of its
   * content, but only one of its name. Throws FILE_STORE_FAILED.
   * @param path the bucket and the key, as in a URL.
   */
  async confirm(path: string): Promise<void> {
    if (!this.exists) return
    const access = readAccess()
    const target = { method: 'HEAD', port: storePorts.filer, path: `/buckets${path}` }
    await untilTwoHave(access.hosts, host => read(access, this.#addressOf(host), target))
  }

  /**
   * Whether the store can accept writes, which requires a majority of the masters, and volume
   * servers in two data centres.
   */
  #canWrite(): boolean {
    const { members } = this
    if (members === undefined) return true
    const centres = storeDataCentres(
      machinesOf(this.#config),
      members.map(({ host }) => host)
    )
    const masters = members.filter(({ downParts }) => !downParts.includes('master'))
    const usable = centres.filter((_, i) => !members[i]!.downParts.includes('volume'))
    return 2 * masters.length > members.length && new Set(usable).size >= 2
  }

  async #askAll(): Promise<void> {
    if (!this.exists) return
    const access = readAccess()
    this.members = await Promise.all(access.hosts.map(host => this.#ask(access, host)))
  }

  /** Uses loopback for the local machine, which may be unable to reach its own public address. */
  #addressOf(host: string): string {
    return host === this.#node.host ? '127.0.0.1' : host
  }

  async #ask(access: StoreAccess, host: string): Promise<StoreMember> {
    const address = this.#addressOf(host)
    const parts = Object.keys(paths) as (keyof typeof paths)[]
    const answers = await Promise.all(
      parts.map(part =>
        read(access, address, { port: access.ports[part], path: paths[part] }).catch(
          () => undefined
        )
      )
    )
    const listing = volumesSchema.safeParse(parseJson(answers[parts.indexOf('volume')] ?? '')).data
    const isDown = (part: string, i: number) =>
      part === 'volume' ? listing === undefined : answers[i] === undefined
    const volumes = listing?.Volumes?.map(({ Id }) => Id) ?? []
    return { host, downParts: parts.filter(isDown), volumes }
  }
}

/** Reads the file each time, because the store's machines can change without a node restart. */
const readAccess = (): StoreAccess =>
  storeAccessSchema.parse(parseJson(textOf(installed.storeAccess) ?? ''))

/** Asks each host again and again, until `ask` has resolved for two. Throws FILE_STORE_FAILED. */
export async function untilTwoHave(
  hosts: readonly string[],
  ask: (host: string) => Promise<unknown>,
  signal = AbortSignal.timeout(confirmMs)
): Promise<void> {
  let missing = Math.min(hosts.length, 2)
  const { promise, resolve, reject } = Promise.withResolvers<void>()
  const text = 'no second machine of the file store has confirmed the upload'
  signal.addEventListener('abort', () =>
    reject(new RingsetError('FILE_STORE_FAILED', text, { retryAfterMs: 500 }))
  )
  const poll = async (host: string): Promise<void> => {
    for (let attempt = 0; missing > 0 && !signal.aborted; attempt++) {
      try {
        await ask(host)
        if (--missing === 0) resolve()
        return
      } catch {
        await pause(backoffMs(attempt, 5, 500))
      }
    }
  }
  for (const host of hosts) void poll(host)
  await promise
}

async function read(
  access: StoreAccess,
  host: string,
  target: { port: number; path: string; method?: string }
): Promise<string> {
  const request = httpsRequest({
    host,
    ...target,
    servername: nodeServerName,
    ca: access.authority,
    cert: access.credential,
    key: access.credential,
    agent: false,
    signal: AbortSignal.timeout(answerMs)
  })
  request.on('error', () => {}).end()
  const [response] = (await once(request, 'response')) as [IncomingMessage]
  let text = ''
  for await (const piece of response.setEncoding('utf8')) {
    text += piece
    if (text.length > answerBytesMax) break
  }
  if (response.statusCode !== 200) throw new RingsetError('FILE_STORE_FAILED')
  return text
}
