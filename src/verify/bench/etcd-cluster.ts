import { type ChildProcess, spawn } from 'node:child_process'
import { mkdtemp, rm } from 'node:fs/promises'
import { type ClientHttp2Session, connect } from 'node:http2'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { BinaryWriter } from '@bufbuild/protobuf/wire'
import { RingsetError } from '../../base/errors.ts'
import { freePorts } from '../../operations/launch/free-ports.ts'
import { pause } from './load.ts'

const memberCount = 3
const startTimeoutMs = 30_000
const putHeaders = {
  ':method': 'POST',
  ':path': '/etcdserverpb.KV/Put',
  'content-type': 'application/grpc',
  te: 'trailers'
}
/** Protobuf tags of the fields `key` and `value` of a PutRequest. */
const tags = { key: 0x0a, value: 0x12 }
/** Each gRPC message begins with a flag for compression and its length. */
const prefixBytes = 5

interface MemberStatus {
  readonly header?: { readonly member_id?: string }
  readonly leader?: string
}

/**
 * Three members of etcd with their default settings, on the same disk as a cluster of a benchmark.
 * Requests go directly to the leader, as gRPC on the HTTP/2 client of Node. A gRPC library would
 * add its own cost to the latency of etcd.
 */
export class EtcdCluster {
  readonly #directory: string
  readonly #members: ChildProcess[] = []
  readonly #endings: Promise<unknown>[] = []
  #session: ClientHttp2Session | undefined
  #failure: string | undefined

  /** Throws NODE_FAILED, TIMEOUT. @param program name or path of the executable. */
  static async start(program: string): Promise<EtcdCluster> {
    const cluster = new EtcdCluster(await mkdtemp(join(tmpdir(), 'ringset-etcd-')))
    try {
      await cluster.#connect(await cluster.#spawn(program))
      return cluster
    } catch (error) {
      await cluster.close()
      throw error
    }
  }

  private constructor(directory: string) {
    this.#directory = directory
  }

  /** Resolves when the leader has applied the write, after an fsync on a majority. */
  put(key: string, value: Buffer): Promise<void> {
    const writer = new BinaryWriter().uint32(tags.key).string(key).uint32(tags.value).bytes(value)
    const frame = Buffer.concat([Buffer.alloc(prefixBytes), writer.finish()])
    frame.writeUInt32BE(frame.length - prefixBytes, 1)
    return new Promise((resolve, reject) => {
      const stream = this.#session!.request(putHeaders)
      // A failed call has no response message.
      stream.on('data', () => resolve())
      stream.on('error', reject)
      stream.on('close', () => reject(noResponse))
      stream.end(frame)
    })
  }

  async close(): Promise<void> {
    this.#session?.destroy()
    for (const member of this.#members) member.kill('SIGKILL')
    await Promise.all(this.#endings)
    await rm(this.#directory, { recursive: true, force: true })
  }

  /** Returns the addresses for clients. */
  async #spawn(program: string): Promise<string[]> {
    const urls = (await freePorts(2 * memberCount)).map(port => `http://127.0.0.1:${port}`)
    const [clients, peers] = [urls.slice(0, memberCount), urls.slice(memberCount)]
    for (const [i, client] of clients.entries()) {
      const flags = {
        name: `m${i}`,
        'data-dir': join(this.#directory, `m${i}`),
        'listen-client-urls': client,
        'advertise-client-urls': client,
        'listen-peer-urls': peers[i],
        'initial-advertise-peer-urls': peers[i],
        'initial-cluster': peers.map((peer, number) => `m${number}=${peer}`).join(',')
      }
      const words = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`)
      // Like a node, it has its own session, so that the scheduler treats both alike.
      const member = spawn(program, words, { stdio: 'ignore', detached: true })
      member.on('error', error => {
        this.#failure = `cannot run ${program}: ${error.message}`
      })
      member.on('exit', code => {
        this.#failure = `${program} has ended with exit code ${code}`
      })
      this.#members.push(member)
      this.#endings.push(new Promise(resolve => member.on('close', resolve)))
    }
    return clients
  }

  async #connect(urls: readonly string[]): Promise<void> {
    for (const endMs = performance.now() + startTimeoutMs; performance.now() < endMs; ) {
      await pause(100)
      if (this.#failure !== undefined) throw new RingsetError('NODE_FAILED', this.#failure)
      const leader = urls[(await Promise.all(urls.map(isLeader))).indexOf(true)]
      if (leader === undefined) continue
      this.#session = connect(leader).on('error', () => {})
      return
    }
    throw new RingsetError('TIMEOUT', `etcd has no leader after ${startTimeoutMs} ms`)
  }
}

const noResponse = new RingsetError('UNREACHABLE', 'etcd has refused a request')

async function isLeader(url: string): Promise<boolean> {
  try {
    const request = { method: 'POST', body: '{}', signal: AbortSignal.timeout(1_000) }
    const response = await fetch(`${url}/v3/maintenance/status`, request)
    const { header, leader } = (await response.json()) as MemberStatus
    return leader !== undefined && leader === header?.member_id
  } catch {
    return false
  }
}
