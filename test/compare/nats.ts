import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { jetstream, jetstreamManager } from '@nats-io/jetstream'
import { connect } from '@nats-io/transport-node'
import { compareVersions } from '@ringset/base'
import { freePorts } from '@ringset/operations/launch'
import pRetry from 'p-retry'
import { certificateFiles } from '../support/certificates.ts'
import { programPath } from '../support/programs.ts'
import { type Contender, type Service, userName } from './contender.ts'
import type { Sandbox } from './sandbox.ts'

/**
 * `republish`: the stream pushes what it has stored, and does not track deliveries. `consumers`:
 * each user has a durable consumer, and acknowledges each message.
 */
type Delivery = 'republish' | 'consumers'

const replicas = 3
const retrying = { retries: 100, minTimeout: 100, factor: 1, maxRetryTime: 60_000 }

/**
 * NATS JetStream: streams with three replicas, which sync each write. Like sets, the streams divide
 * the users among them. Unlike ringset, NATS stores a message only in its recipient's stream.
 */
export function nats(delivery: Delivery, streamCount: number): Contender {
  const program = programPath('NATS')
  const version = /v([\d.]+)/.exec(`${execFileSync(program, ['--version'])}`)?.[1] ?? '0.0.0'
  if (compareVersions(version, '2.11.0') < 0) {
    throw new Error(
      `${program} has version ${version}, but this needs 2.11 or later, which also syncs its Raft log. Download it from https://nats.io/download, ` +
        'or unpack the package nats-server of Debian sid with `dpkg -x`. Then set RINGSET_NATS to the path of nats-server.'
    )
  }
  return {
    name: `NATS JetStream ${version}, ${delivery === 'republish' ? 'push only' : 'durable consumers'}${streamCount > 1 ? ` in ${streamCount} streams` : ''}`,
    guarantee: `on 2 of 3 disks; ${delivery === 'republish' ? 'delivery is not tracked' : 'each delivery is synced to one'}`,
    warmUpSeconds: 2,
    start: sandbox => start(program, { delivery, streamCount }, sandbox)
  }
}

async function startServers(program: string, sandbox: Sandbox) {
  const addresses = (await freePorts(2 * replicas)).map(port => `127.0.0.1:${port}`)
  const routes = addresses.splice(replicas)
  const { certificate, key } = certificateFiles('first')
  const starts = addresses.map((listen, i) => {
    const folder = sandbox.folder()
    const config = {
      server_name: `n${i}`,
      listen,
      jetstream: { store_dir: folder, sync_interval: 'always' },
      cluster: {
        name: 'compare',
        listen: routes[i],
        routes: routes.map(route => `nats://${route}`),
        // The nodes of ringset encrypt their links too.
        tls: { cert_file: certificate, key_file: key, ca_file: certificate }
      }
    }
    const file = join(folder, 'nats.conf')
    writeFileSync(file, JSON.stringify(config, undefined, 2))
    return sandbox.serve(program, ['--config', file], { readyText: 'Server is ready' })
  })
  return { addresses, pids: await Promise.all(starts) }
}

async function start(
  program: string,
  { delivery, streamCount }: { delivery: Delivery; streamCount: number },
  sandbox: Sandbox
): Promise<Service> {
  const names = Array.from({ length: streamCount }, (_, i) => `chat${i}`)
  // Users connect to the servers in turn, so this makes their stream independent of their server.
  const streamOf = (user: number): string => names[Math.floor(user / replicas) % streamCount]!
  const subjectOf = (user: number): string => `${streamOf(user)}.${userName(user)}`
  const { addresses, pids } = await startServers(program, sandbox)
  const open = async (user: number) => {
    // Without `noAsyncTraces`, the client would capture a stack trace for each message.
    const connection = await connect({
      servers: addresses[user % replicas]!,
      reconnect: false,
      noAsyncTraces: true
    })
    sandbox.defer(() => connection.close())
    return connection
  }
  const { streams, consumers } = await jetstreamManager(await open(0), {
    checkAPI: false,
    timeout: 2_000
  })
  for (const name of names) {
    const republish = delivery === 'republish' && {
      republish: { src: `${name}.>`, dest: 'inbox.>' }
    }
    const config = { name, subjects: [`${name}.>`], num_replicas: replicas, ...republish }
    // This fails until the servers have elected a leader.
    await pRetry(() => streams.add({ ...config, storage: 'file' }), retrying)
  }
  // With three replicas, each user would be a Raft group. One is the cheaper choice for NATS.
  const addConsumer = (user: number) =>
    consumers.add(streamOf(user), {
      durable_name: userName(user),
      filter_subject: subjectOf(user),
      deliver_subject: `inbox.${userName(user)}`,
      ack_policy: 'explicit',
      num_replicas: 1
    })
  let refusals = 0
  return {
    pids,
    async connect(user, onMessage) {
      const connection = await open(user)
      connection.subscribe(`inbox.${userName(user)}`, {
        callback(error, message) {
          if (error) return sandbox.fail(error)
          onMessage(message.string())
          if (delivery === 'consumers') message.respond('+ACK')
        }
      })
      await connection.flush()
      if (delivery === 'consumers') await pRetry(() => addConsumer(user), retrying)
      const client = jetstream(connection, { timeout: 30_000 })
      return (to, text, id) => {
        const publish = () => client.publish(subjectOf(to), text, { msgID: `${id}` })
        const retry = () => {
          refusals++
          return publish()
        }
        return publish().catch(() => pRetry(retry, retrying))
      }
    },
    refusals: async () => refusals,
    async stored() {
      const infos = await Promise.all(names.map(name => streams.info(name)))
      return infos.reduce((sum, { state }) => sum + state.messages, 0)
    }
  }
}
