import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, mkdtempSync, openSync, readFileSync } from 'node:fs'
import { request as plainRequest } from 'node:http'
import { request as secureRequest } from 'node:https'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { type ConnectionOptions, createSecureContext, type SecureContext } from 'node:tls'
import { type ClusterConfigInput, dataFolder } from '@ringset/control/config'
import { Pki } from '@ringset/control/pki'
import { consoleSecret, createToken } from '@ringset/net'
import { secretBytes } from '@ringset/net/portable'
import { freePorts } from '@ringset/operations/launch'
import { apiScopes } from '@ringset/routing-table/access'
import { pollingHeadBytes } from '../../src/net/transports/polling-protocol.ts'
import { certificateFiles } from '../support/certificates.ts'
import { CommandLine } from '../support/command-line.ts'
import { eventually } from '../support/eventually.ts'
import { DeployedNginx } from '../support/perimeter/deployed-nginx.ts'
import { TestCluster } from '../support/test-cluster.ts'
import {
  bystanderPrefix,
  type CorpusContext,
  corpus,
  loadBalancer,
  proxiedPorts
} from './corpus.ts'
import { type Facts, placeholder, placeholders, tokenExpiryMs } from './exchange.ts'
import type { Access, TlsStart } from './fuzz-case.ts'
import { operationsOf } from './openapi-requests.ts'
import { WatchedProcess } from './watched-process.ts'

const probe = new URL('memory-probe.mjs', import.meta.url).href
const withinMs = 60_000
/** The fuzzer acts as these relays. Each has a limit of links, so the bystander has its own. */
const edges = ['edge', 'edge-1', 'edge-2', 'edge-3', 'edge-4']

/** The name of the gateway for the clients of relays. It has no port that differs between runs. */
const gatewayAddressOf = (isEncrypted: boolean) => `${isEncrypted ? 'tls' : 'tcp'}://a.invalid:1`

/** A long-polling GET encodes its request in this form. */
const inHex = (text: string) => Buffer.from(text, 'latin1').toString('hex')

/** One node with all roles and all ports, and one relay. */
function configOf(
  ports: ReadonlyMap<string, number>,
  isEncrypted: boolean,
  isProxied = false
): ClusterConfigInput {
  const fieldsOf = (prefix: string) => {
    const own = [...ports].filter(([name]) => name.replace(/\.\w+$/, '') === prefix)
    return Object.fromEntries(own.map(([name, port]) => [name.slice(prefix.length + 1), port]))
  }
  const hub = { id: 'hub', listenHost: '127.0.0.1', plaintext: !isEncrypted }
  const edge = { host: 'a.invalid', tcpPort: 1, plaintext: true, via: ['hub'] }
  const gateway = {
    tcpAddress: gatewayAddressOf(isEncrypted),
    ...fieldsOf('nodes[].roles[transfer]')
  }
  // With another scheme, a first gateway that is short of CPU time redirects no bystander to it.
  const wsAddress = `${isEncrypted ? 'ws' : 'wss'}://a.invalid:2`
  const second = { wsAddress, ...fieldsOf('nodes[].roles[second transfer]') }
  const roles = [
    { role: 'arbiter', replica: 1 },
    { role: 'router', set: 's1', replica: 1 },
    { role: 'logic', id: 'l1', set: 's1' },
    { role: 'transfer', id: 't1', set: 's1', ...gateway },
    { role: 'transfer', id: 't2', set: 's1', ...second },
    { role: 'api', id: 'api1', ...fieldsOf('nodes[].roles[api]') },
    { role: 'entry', id: 'e1', ...fieldsOf('nodes[].roles[entry]') }
  ]
  return {
    cluster: {
      name: 'fuzzed',
      slotCount: 16,
      proxyProtocolFrom: [loadBalancer],
      relays: [{ ...hub, ...fieldsOf('cluster.relays[]') }, ...edges.map(id => ({ ...edge, id }))]
    },
    // Each method of sign-in has its own routes.
    entry: {
      signIn: isEncrypted ? 'accounts' : 'demo',
      trustedProxies: isProxied ? ['127.0.0.1'] : [],
      requestsPerMinutePerAddress: 100_000,
      requestsPerMinutePerUser: 100_000
    },
    tls: isEncrypted ? certificateFiles('first') : {},
    sets: [{ id: 's1' }],
    nodes: [{ id: 'n1', ...fieldsOf('nodes[]'), roles }]
  } as ClusterConfigInput
}

/** How clients reach the node. A proxy needs encryption. */
export interface Setting {
  readonly isEncrypted: boolean
  readonly isProxied?: boolean
}

/** The real processes that the fuzzer attacks. */
export class FuzzTarget implements Access, CorpusContext {
  readonly isEncrypted: boolean
  readonly processes: WatchedProcess[] = []
  facts!: Facts
  #proxy:
    | { readonly nginx: DeployedNginx; readonly https: number; readonly mqtts: number }
    | undefined
  readonly #ports: ReadonlyMap<string, number>
  readonly #cluster: TestCluster
  readonly #contexts = new Map<string | undefined, SecureContext>()
  /** The secrets that all cases share, by their placeholders. */
  readonly #secrets = new Map<string, string>()

  private constructor(cluster: TestCluster, ports: Map<string, number>, isEncrypted: boolean) {
    this.#cluster = cluster
    this.#ports = ports
    this.isEncrypted = isEncrypted
  }

  /** @param programFile `dist/bin/ringset.js` of any build. */
  static async start(
    programFile: string,
    { isEncrypted, isProxied }: Setting
  ): Promise<FuzzTarget> {
    const names = Object.keys(corpus)
    const free = await freePorts(names.length)
    const ports = new Map(names.map((name, i) => [name, free[i]!]))
    const directory = mkdtempSync(join(tmpdir(), 'ringset-fuzz-'))
    const spawning = {
      program: ['--no-warnings', '--import', probe, programFile],
      variables: { RINGSET_PROBE_FOLDER: directory }
    }
    const cluster = await TestCluster.startIn(
      directory,
      configOf(ports, isEncrypted, isProxied),
      spawning
    )
    const target = new FuzzTarget(cluster, ports, isEncrypted)
    try {
      await target.#prepare(spawning.program)
      if (isProxied) await target.#startProxy(programFile)
      return target
    } catch (error) {
      await target.close()
      throw error
    }
  }

  /**
   * The ports on which the processes listen. A port without a corpus is identified only by its
   * number.
   */
  listeningPorts(): string[] {
    const sockets = this.processes.flatMap(watched => watched.sockets())
    return sockets.filter(({ isListening }) => isListening).map(({ port }) => this.nameOf(port))
  }

  /**
   * The descriptors of a process, without the connections whose other end is open in the node, the
   * relay or this process. Those are links and bystanders, which a busy machine makes reconnect.
   */
  descriptorsOf(watched: WatchedProcess): string[] {
    const all = [...this.processes, new WatchedProcess('test', process.pid, '', [])]
    const sockets = all.flatMap(one => one.sockets())
    const ends = new Set(sockets.map(({ port, remotePort }) => `${port} ${remotePort}`))
    const inUse = sockets.filter(({ port, remotePort }) => ends.has(`${remotePort} ${port}`))
    const names = new Set(inUse.map(({ name }) => name))
    return watched.descriptors().filter(name => !names.has(name))
  }

  nameOf(port: number): string {
    return [...this.#ports].find(([, used]) => used === port)?.[0] ?? `${port}`
  }

  get isProxied(): boolean {
    return this.#proxy !== undefined
  }

  portOf(name: string): number {
    if (this.#proxy === undefined || !(name in proxiedPorts)) return this.#ports.get(name)!
    return name.endsWith('mqttPort') ? this.#proxy.mqtts : this.#proxy.https
  }

  tlsOptions({ protocol, holder }: TlsStart, uid: string): ConnectionOptions {
    const edge = uid.startsWith(bystanderPrefix) ? 0 : 1 + (uid.charCodeAt(2) % (edges.length - 1))
    const secureContext = this.#contexts.get(holder === 'relay' ? edges[edge] : holder)!
    return { secureContext, ...(protocol && { ALPNProtocols: [protocol] }) }
  }

  async fill(text: string, uid: string): Promise<string> {
    const secrets = new Map(this.#secrets).set(placeholders.token, this.#token(uid))
    if (text.includes(placeholders.polling) || text.includes(inHex(placeholders.polling))) {
      const open = Buffer.alloc(pollingHeadBytes).fill(1, 0, 1)
      const opened = await this.#fetch('nodes[].roles[transfer].wsPort', '/', open).catch(
        () => open
      )
      secrets.set(placeholders.polling, opened.toString('latin1', 0, secretBytes))
    }
    let filled = text
    for (const [mark, secret] of secrets) {
      filled = filled.replaceAll(mark, () => secret).replaceAll(inHex(mark), inHex(secret))
    }
    return filled
  }

  /** An SDK client that is closed by `close`. */
  client(uid: string) {
    const ca = readFileSync(certificateFiles('first').certificate, 'utf8')
    const port = this.portOf('nodes[].roles[transfer].tcpPort')
    const addresses = [`${this.isEncrypted ? 'tls' : 'tcp'}://127.0.0.1:${port}`]
    return this.#cluster.client(uid, { ca, addresses })
  }

  async close(): Promise<void> {
    const relay = this.processes[1]
    if (relay?.isAlive) process.kill(relay.pid, 'SIGKILL')
    await this.#proxy?.nginx.close()
    await this.#cluster.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #startProxy(program: string): Promise<void> {
    const [https = 0, mqtts = 0] = await freePorts(2)
    const [entry = 0, api = 0, ws = 0, mqtt = 0] = Object.keys(proxiedPorts).map(name =>
      this.portOf(name)
    )
    const trust = { trustFile: certificateFiles('first').certificate, nodeName: 'localhost' }
    const nginx = new DeployedNginx({
      program,
      ports: { https, mqtts, entry, api, ws, mqtt },
      ...trust
    })
    this.#proxy = { nginx, https, mqtts }
    await nginx.start()
  }

  async #prepare(program: readonly string[]): Promise<void> {
    const { directory } = this.#cluster
    const nodeLog = dataFolder(directory).nodeLogFile('n1')
    const pid = this.#cluster.pids().get('n1')!
    this.processes.push(new WatchedProcess('node', pid, directory, [nodeLog]))
    const cli = new CommandLine(directory, directory)
    const { certificate, key: keyFile } = certificateFiles('first')
    const files = this.isEncrypted ? ['--certificate', certificate, '--key', keyFile] : []
    const { folder } = await cli.json<{ folder: string }>(
      'deploy',
      'relay',
      'init',
      'hub',
      ...files
    )
    this.#startRelay([...program, 'deploy', 'relay', 'run', folder])
    await this.#issueCertificates()
    const options = ['--scope', Object.keys(apiScopes).join(), '--rate-limit', '100000']
    const { key } = await cli.json<{ key: string }>('app', 'key', 'create', 'fuzzer', ...options)
    const ofConsole = this.isEncrypted
      ? await this.#createAccounts(key)
      : consoleSecret(this.#cluster.secret)
    const describe = async (port: string, path: string) =>
      operationsOf(JSON.parse(String(await this.#fetch(port, path))))
    this.facts = {
      entryOperations: await describe('nodes[].roles[entry].httpPort', '/v1/openapi.json'),
      apiOperations: await describe('nodes[].roles[api].httpPort', '/openapi.json'),
      keyPlaceholder: this.#hide('key', key),
      consolePlaceholder: this.#hide('console', ofConsole),
      gatewayAddress: gatewayAddressOf(this.isEncrypted)
    }
    await this.waitLinked()
  }

  /** Waits until the relay has its links to the gateway. */
  async waitLinked(): Promise<void> {
    await eventually('the relay is linked', withinMs, async () => {
      const ready = await this.#fetch('cluster.relays[].monitorPort', '/readyz').catch(() => '')
      return String(ready) === 'ok\n'
    })
  }

  async #issueCertificates(): Promise<void> {
    const pki = new Pki(this.#cluster.directory)
    const add = (name: string, pem: string) =>
      this.#contexts.set(name, createSecureContext({ cert: pem, key: pem }))
    this.#contexts.set(undefined, createSecureContext())
    add('admin', this.#cluster.credential)
    const ofNode = await pki.issue({ role: 'node', name: 'n2', hosts: ['127.0.0.1'] }, 1)
    add('node', readFileSync(ofNode.path, 'utf8'))
    for (const name of ['backend', ...edges]) {
      const { path } = await pki.issue({ role: name === 'backend' ? name : 'relay', name }, 1)
      add(name, readFileSync(path, 'utf8'))
    }
  }

  /** Returns the token of an administrator. With accounts, only known users receive messages. */
  async #createAccounts(key: string): Promise<string> {
    const post = async (role: string, path: string, fields: object, more = {}) => {
      const body = Buffer.from(JSON.stringify(fields))
      const headers = { 'content-type': 'application/json', ...more }
      const port = `nodes[].roles[${role}].httpPort`
      return JSON.parse(String(await this.#fetch(port, path, body, headers)))
    }
    const create = async (uid: string, role = 'none'): Promise<string> => {
      const authorization = `Bearer ${key}`
      const { code } = await post('api', '/v1/invite-account', { uid, role }, { authorization })
      const password = 'a long phrase for a test'
      const { renewal } = await post('entry', '/v1/invitation/accept', { code, password })
      return (await post('entry', '/v1/token', { renewal })).token
    }
    for (const uid of ['neighbour', 'bob']) await create(uid)
    return await create('operator', 'administrator')
  }

  #startRelay(words: readonly string[]): void {
    const { directory } = this.#cluster
    const logFile = join(directory, 'relay.log')
    const output = openSync(logFile, 'a')
    const env = { ...process.env, RINGSET_PROBE_FOLDER: directory, npm_command: undefined }
    const { pid } = spawn(process.execPath, words, { env, stdio: ['ignore', output, output] })
    closeSync(output)
    this.processes.push(new WatchedProcess('relay', pid!, directory, [logFile]))
  }

  #token(uid: string): string {
    return createToken(this.#cluster.secret, uid, tokenExpiryMs)
  }

  #hide(name: string, secret: string): string {
    const mark = placeholder(name, secret.length)
    this.#secrets.set(mark, secret)
    return mark
  }

  /** The body of a response. Its connection is closed afterwards. */
  async #fetch(name: string, path: string, body?: Buffer, headers = {}): Promise<Buffer> {
    const isSecure = this.isEncrypted && corpus[name]!.tls === 'optional'
    const options = {
      ...{ host: '127.0.0.1', port: this.#ports.get(name), path, method: body ? 'POST' : 'GET' },
      ...{
        headers,
        agent: false,
        rejectUnauthorized: false,
        secureContext: this.#contexts.get(undefined)
      }
    }
    const request = (isSecure ? secureRequest : plainRequest)(options)
    const [response] = await once(request.on('error', () => {}).end(body), 'response')
    return await buffer(response)
  }
}
