import type { ClientHttp2Stream } from 'node:http2'
import { resolve } from 'node:path'
import { dataFolder } from '@ringset/control/config'
import { freePorts } from '@ringset/operations/launch'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { benchmark, isBenchmarkRun } from '../support/benchmark.ts'
import { cpuMsOf } from '../support/cpu-time.ts'
import { type OneNode, startOneNode } from '../support/one-node.ts'
import {
  type Attempt,
  misuses,
  openings,
  PublicClient,
  pollingRequest,
  publicRequests,
  startFlood
} from '../support/perimeter/anonymous-flood.ts'
import { DeployedNginx, deployments } from '../support/perimeter/deployed-nginx.ts'
import { isLongRun } from '../support/sample.ts'
import { builtProgram } from '../support/test-cluster.ts'

/*
 * Floods each generated nginx configuration in front of a real node. nginx must write no temporary
 * file, pass on no more than its limits allow, and still serve a visitor from another address.
 */
const build = process.env.RINGSET_FUZZ_BUILD
const program = build === undefined ? builtProgram : resolve(build, 'dist/bin/ringset.js')

/** Only the measurement of the CPU time needs a long flood. */
const floodMs = isBenchmarkRun ? 8_000 : isLongRun ? 2_500 : 700
/**
 * The long runs have the defaults. The lower rates let a slow machine exceed them in a short flood.
 */
const connectionsPerSecond = isLongRun ? 100 : 2
const requestsPerSecond = isLongRun ? 300 : 20
const concurrency = isLongRun ? 250 : 25
/** The share of a core that a flood may take from the node after its burst. */
const cpuShareMax = 0.75

let node: OneNode
let lastAddress = 0
beforeAll(async () => {
  node = await startOneNode([program], {
    tls: { useNodeCertificate: true },
    limits: { connectionsPerSecondPerAddress: connectionsPerSecond },
    entry: {
      signIn: 'accounts',
      publicUrl: 'https://chat.example.com',
      trustedProxies: ['127.0.0.1']
    }
  })
})
afterAll(() => node?.test.close())

async function servedRequests(): Promise<number> {
  const { metrics } = await node.test.cluster.control.node('n1').status()
  const names = ['entry_requests_total', 'api_calls_total', 'client_polling_requests_total']
  return names.reduce((sum, name) => sum + (metrics[name] ?? 0), 0)
}

describe.for(deployments)('the proxy of %s', deployment => {
  let nginx: DeployedNginx
  let https: number
  let ways: Record<string, Attempt>
  /** Each client has a new address, and therefore fresh rate limits. */
  function newClient(): PublicClient {
    lastAddress++
    const client = new PublicClient(https, `127.2.${lastAddress >> 7}.${1 + (lastAddress & 127)}`)
    onTestFinished(() => client.close())
    return client
  }

  beforeAll(async () => {
    const [first = 0, inner = 0, mqtts = 0] = await freePorts(3)
    https = first
    const ports = { ...node.ports, https, inner, ...(!deployment.includes('behind') && { mqtts }) }
    const { trustFile } = dataFolder(node.test.directory)
    nginx = await new DeployedNginx({
      program,
      deployment,
      ports,
      trustFile,
      requestsPerSecond
    }).start()
    ways = openings(ports.mqtts)
  })
  afterAll(() => nginx?.close())

  /**
   * A visitor from another address uses each kind of port. Resolves with the HTTP requests made.
   */
  async function visit(name: string): Promise<number> {
    const visitor = newClient()
    const signIn = await visitor.send({ method: 'GET', path: '/v1/sign-in' })
    const call = await visitor.send({ method: 'POST', path: '/api/v1/get-key', body: '{}' })
    expect.soft([signIn.status, call.status], `visitor during ${name}`).toEqual([200, 401])
    for (const [way, open] of Object.entries(ways)) {
      expect.soft(await open(visitor, 0), `visitor by ${way} during ${name}`).toBe(true)
    }
    visitor.close()
    return 3
  }

  async function withstand(name: string, attempt: Attempt): Promise<void> {
    const pid = node.test.pids().get('n1')!
    const startMs = performance.now()
    const elapsedMs = () => performance.now() - startMs
    let otherRequests = await servedRequests()
    const flood = startFlood(newClient(), attempt, concurrency)
    onTestFinished(flood.stop)
    let afterBurst = { atMs: 0, cpuMs: cpuMsOf(pid) }
    let temporaryBytes = 0
    const observe = async (): Promise<boolean> => {
      otherRequests += await visit(name)
      temporaryBytes = Math.max(temporaryBytes, nginx.temporaryBytes())
      if (elapsedMs() < floodMs / 2) afterBurst = { atMs: elapsedMs(), cpuMs: cpuMsOf(pid) }
      return elapsedMs() > floodMs
    }
    await expect.poll(observe, { interval: 400, timeout: 120_000 }).toBe(true)
    const cpuShare = (cpuMsOf(pid) - afterBurst.cpuMs) / (elapsedMs() - afterBurst.atMs)
    flood.stop()
    const requests = (await servedRequests()) - otherRequests
    // Both limits allow a burst of up to two seconds.
    const seconds = 2 + elapsedMs() / 1_000
    expect.soft(temporaryBytes, `temporary files of ${name}`).toBe(0)
    expect.soft(requests, `requests of ${name}`).toBeLessThanOrEqual(requestsPerSecond * seconds)
    expect.soft(flood.accepted, name).toBeLessThanOrEqual(connectionsPerSecond * seconds)
    benchmark(`% of a core for ${name}`, 100 * cpuShare, 100 * cpuShareMax)
  }

  it('limits the connections that one address opens', async () => {
    for (const [way, open] of Object.entries(ways)) await withstand(`connections by ${way}`, open)
  })

  it('neither holds nor logs the requests that it refuses', async () => {
    const client = Object.assign(newClient(), { windowBytes: 0 })
    const huge = { 'content-length': 9_999_999 }
    const logged = nginx.log.length
    /** The statuses of the responses that have ended, although the client accepts no body. */
    const ended = new Set<unknown>()
    const watch = (stream: ClientHttp2Stream) =>
      stream.on('response', head => stream.resume().on('end', () => ended.add(head[':status'])))
    for (const path of ['/gateway/unknown', '/api']) watch(client.start({ method: 'GET', path }))
    for (const path of ['/api/v1/sync', '/v1/login', '/gateway/unknown']) {
      watch(client.open({ method: 'POST', path }, huge)).write('{')
    }
    const exceedRate = async () => {
      const other = Object.assign(new PublicClient(https, client.address), { windowBytes: 0 })
      onTestFinished(() => other.close())
      for (let n = 0; n < 100; n++) watch(other.start(pollingRequest(0)))
      const conditional = { accept: 'text/event-stream', 'if-match': '"x"' }
      for (let n = 0; n < 10; n++)
        watch(other.open({ method: 'GET', path: '/v1/sign-in' }, conditional)).end()
      return [301, 404, 412, 413, 429].filter(status => !ended.has(status))
    }
    await expect.poll(exceedRate, { interval: 100 }).toEqual([])
    expect(nginx.log.slice(logged)).not.toMatch(/too large|limiting|delaying/)
  })

  // The short run's rate limit would refuse them first.
  it.runIf(isLongRun && !deployment.includes('behind'))('holds at most 200 uploads', async () => {
    const client = Object.assign(newClient(), { windowBytes: 0 })
    const headers = { 'content-length': 9, 'content-type': 'application/octet-stream' }
    let refused = 0
    for (let n = 0; n < 230; n++) {
      const stream = client.open({ method: 'PUT', path: '/v1/files/x/content' }, headers)
      stream.on('response', head => (refused += Number(head[':status'] === 429))).write('x')
    }
    await expect.poll(() => refused).toBe(30)
  })

  it.for(Object.keys(misuses))('withstands requests that are %s', async misuse => {
    const groups = await publicRequests(newClient(), program)
    const isEachAlone = isLongRun && deployment === 'deploy init'
    const chosen = isEachAlone ? groups : { 'all routes': Object.values(groups).flat() }
    for (const [group, requests] of Object.entries(chosen)) {
      await withstand(`requests to ${group} that are ${misuse}`, (client, n) =>
        misuses[misuse]!(client, requests[n % requests.length]!, n)
      )
    }
  })
})
