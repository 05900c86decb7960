import { randomUUID } from 'node:crypto'
import { request as httpRequest } from 'node:http'
import type { ClusterConfigInput } from '@ringset/control/config'
import { freePorts } from '@ringset/operations/launch'
import { TestCluster } from './test-cluster.ts'

const host = '127.0.0.1'

/** The response of an HTTP port. `code` is `ok`, or that of the error. */
export interface HttpAnswer {
  readonly code: string
  readonly body: Record<string, unknown>
}

/**
 * One process with all roles and all ports for users, as on one server.
 * @param program the arguments of Node; default: the built program.
 */
export async function startOneNode(
  program: string[] | undefined,
  settings: Partial<ClusterConfigInput> = {},
  node: Partial<ClusterConfigInput['nodes'][number]> = {}
) {
  const [peerPort, controlPort, ...free] = (await freePorts(8)) as [number, number, ...number[]]
  const [tcp, ws, mqtt, api, grpc, entry] = free as [number, number, number, number, number, number]
  const set = 's1'
  const roles: ClusterConfigInput['nodes'][number]['roles'] = [
    { role: 'arbiter', replica: 1 },
    { role: 'router', set, replica: 1 },
    { role: 'transfer', id: 't1', set, tcpPort: tcp, wsPort: ws, mqttPort: mqtt },
    { role: 'logic', id: 'l1', set },
    { role: 'entry', id: 'e1', httpPort: entry },
    { role: 'api', id: 'api1', httpPort: api, grpcPort: grpc }
  ]
  const nodes = [{ id: 'n1', peerPort, controlPort, roles, ...node }]
  const test = await TestCluster.start(
    { sets: [{ id: set }], nodes, api: { callsPerSecond: 1_000_000 }, ...settings },
    program && { program }
  )
  const ports = { tcp, ws, mqtt, api, grpc, entry }

  /** Calls a method of the server API, or a route of the entry point. */
  async function post(
    port: 'api' | 'entry',
    secret: string,
    name: string,
    request: object
  ): Promise<HttpAnswer> {
    const headers = {
      authorization: `Bearer ${secret}`,
      'content-type': 'application/json',
      'idempotency-key': randomUUID()
    }
    const init = { method: 'POST', headers, body: JSON.stringify(request) }
    const answer = await fetch(`http://${host}:${ports[port]}/v1/${name}`, init)
    const body = (await answer.json()) as HttpAnswer['body']
    return { code: answer.ok ? 'ok' : String(body.code), body }
  }

  /** Resolves when a stream of events is open. It counts its events until `close`. */
  function openStream(secret: string, device: string) {
    const headers = { authorization: `Bearer ${secret}` }
    const sent = httpRequest({ host, port: api, path: `/v1/events?device=${device}`, headers })
    const stream = { events: 0, close: () => void sent.destroy() }
    return new Promise<typeof stream>((resolve, reject) => {
      sent.on('error', reject).end()
      sent.on('response', response => {
        if (response.statusCode !== 200) reject(new Error(`status ${response.statusCode}`))
        response.on('error', () => {})
        response.on('data', (chunk: Buffer) => {
          stream.events += chunk.toString('latin1').split('data: ').length - 1
          resolve(stream)
        })
      })
    })
  }

  return { test, ports, post, openStream }
}

export type OneNode = Awaited<ReturnType<typeof startOneNode>>
