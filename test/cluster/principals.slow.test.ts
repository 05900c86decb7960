import { readFileSync, writeFileSync } from 'node:fs'
import { dataFolder } from '@ringset/control/config'
import { Pki } from '@ringset/control/pki'
import { type Credential, credentialRoles, parseCredential } from '@ringset/net'
import { ServerApi } from '@ringset/net/proto/api'
import { freePorts } from '@ringset/operations/launch'
import { KeyOperator } from '@ringset/operations/operators'
import { apiScopes } from '@ringset/routing-table/access'
import { pathOf } from '@ringset/services/api'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { parse } from 'yaml'
import {
  consoleCalls,
  tryControlPort,
  tryGateway,
  tryHttp,
  tryPeerPort,
  tryRelayPort
} from '../support/access-probes.ts'
import { credentialText } from '../support/credentials.ts'
import { openApiProblems } from '../support/openapi-lint.ts'
import { TestCluster } from '../support/test-cluster.ts'

const holders = { node: 'node', admin: 'operator', backend: 'back end', relay: 'relay' }
const portNames = ['peer', 'control', 'gateway', 'relay', 'entry', 'api'] as const

let cluster: TestCluster
let ports: Record<(typeof portNames)[number], number>
/**
 * A port takes either tokens and keys or certificates. The other principals are anonymous there.
 */
const bearers = new Map<string, string | undefined>([['anonymous', undefined]])
const certificates = new Map<string, Credential>()
const originOf = (port: 'entry' | 'api') => `http://127.0.0.1:${ports[port]}`

async function post(port: 'entry' | 'api', path: string, body: object, bearer?: string) {
  const headers = {
    'content-type': 'application/json',
    ...(bearer && { authorization: `Bearer ${bearer}` })
  }
  const answer = await fetch(`${originOf(port)}/v1/${path}`, {
    method: 'POST',
    headers,
    body: JSON.stringify(body)
  })
  if (!answer.ok) throw new Error(await answer.text())
  return (await answer.json()) as Record<string, string>
}

async function signIn(user: string): Promise<string | undefined> {
  const { code } = await cluster.cluster.control.api.inviteAccount({ uid: user })
  const { renewal } = await post('entry', 'invitation/accept', {
    code,
    password: 'nine quiet herons wade'
  })
  return (await post('entry', 'token', { renewal })).token
}

beforeAll(async () => {
  const free = await freePorts(portNames.length + 1)
  ports = Object.fromEntries(portNames.map((name, i) => [name, free[i]])) as typeof ports
  const perMinute = 100_000
  cluster = await TestCluster.start({
    sets: [{ id: 's1' }],
    limits: { sendBytesPerSecondPerUser: 0 },
    nodes: [
      {
        id: 'n1',
        peerPort: ports.peer,
        controlPort: ports.control,
        roles: [
          { role: 'arbiter', replica: 1 },
          { role: 'router', set: 's1', replica: 1 },
          { role: 'transfer', id: 't1', set: 's1', tcpPort: ports.gateway, relayPort: ports.relay },
          { role: 'logic', id: 'l1', set: 's1' },
          { role: 'api', id: 'api1', httpPort: ports.api },
          { role: 'entry', id: 'e1', httpPort: ports.entry }
        ]
      }
    ],
    cluster: {
      name: 'principals',
      relays: [{ id: 'probe', listenHost: '127.0.0.1', tcpPort: free.at(-1)!, plaintext: true }]
    },
    entry: {
      signIn: 'accounts',
      administrators: ['ada'],
      viewers: ['vic'],
      requestsPerMinutePerAddress: perMinute,
      requestsPerMinutePerUser: perMinute,
      failuresPerMinutePerAddress: perMinute
    }
  })
  for (const [role, user] of [
    ['viewer', 'vic'],
    ['administrator', 'ada']
  ] as const) {
    const token = await signIn(user)
    bearers.set(role, token)
  }
  const keys = new KeyOperator(cluster.cluster.control)
  for (const [i, scope] of Object.keys(apiScopes).entries()) {
    const { secret } = await keys.create({
      name: `key${i}`,
      scopes: [scope],
      tenant: '',
      expiresAtMs: 0,
      callsPerSecond: 0
    })
    bearers.set(`\`${scope}\``, secret)
  }
  // A token from a key has no role, even with the uid of an administrator.
  const { token } = await post('api', 'issue-token', { uid: 'ada' }, bearers.get('`tokens`'))
  bearers.set('user', token)
  bearers.set('bot', (await cluster.cluster.control.api.createBot({ uid: 'probe' })).key)
  const pki = new Pki(cluster.directory)
  for (const role of credentialRoles) {
    await pki.issue({ role, name: 'probe' })
    certificates.set(
      holders[role],
      parseCredential(readFileSync(pki.folder.issuedFile(role, 'probe'), 'utf8'))
    )
  }
  const authority = readFileSync(`${cluster.directory}/pki/ca.pem`, 'utf8')
  certificates.set(
    'anonymous',
    parseCredential((await credentialText('node', 'probe')) + authority)
  )
})
afterAll(() => cluster?.close())

/** Operation → principals, according to the table in docs/operate/security.md. */
function documented(port: string): Record<string, string> {
  const page = readFileSync(new URL('../../docs/operate/security.md', import.meta.url), 'utf8')
  const rows = page.split('\n').filter(line => line.startsWith(`| ${port} | `))
  return Object.fromEntries(
    rows.flatMap(row => {
      const [, , principals, operations] = row.split('|').map(cell => cell.trim())
      return [...operations!.matchAll(/`([^`]+)`/g)].map(([, name]) => [name, principals])
    })
  )
}

/** @param all operations that the table must list even if no principal may use them. */
async function observed<T>(
  credentials: ReadonlyMap<string, T>,
  attempt: (credential: T) => Promise<string[]>,
  all: readonly string[] = []
): Promise<Record<string, string>> {
  const allowed = new Map<string, string[]>(all.map(operation => [operation, []]))
  for (const [principal, credential] of credentials) {
    for (const operation of await attempt(credential))
      allowed.set(operation, [...(allowed.get(operation) ?? []), principal])
  }
  const everyScope = Object.keys(apiScopes)
    .map(scope => `\`${scope}\``)
    .sort()
    .join(', ')
  const cellOf = (principals: string[]): string =>
    principals.length === credentials.size
      ? 'anonymous, and all others'
      : principals.sort().join(', ').replace(everyScope, 'each scope') || 'none'
  const cells = [...allowed].map(
    ([operation, principals]) => [operation, cellOf(principals)] as const
  )
  return Object.fromEntries(
    cells.filter(([name, cell]) => !name.endsWith('_OK') || cell !== 'node')
  )
}

/** @param operations `METHOD /path`, below `prefix`. */
function overHttp(port: 'entry' | 'api', prefix: string, operations: readonly string[]) {
  return observed(
    bearers,
    bearer => tryHttp(originOf(port) + prefix, operations, bearer),
    operations
  )
}

async function entryRoutes(): Promise<string[]> {
  const description = await (await fetch(`${originOf('entry')}/v1/openapi.json`)).text()
  expect(await openApiProblems(description)).toEqual([])
  const { paths } = JSON.parse(description) as {
    paths: Record<string, object>
  }
  return Object.entries(paths).flatMap(([path, methods]) =>
    Object.keys(methods).map(method => `${method.toUpperCase()} ${path.replace(/^\/v1/, '')}`)
  )
}

/** OpenID Connect has routes of its own. No request gets as far as the provider. */
async function restartWithProvider(): Promise<void> {
  const { configFile } = dataFolder(cluster.directory)
  const config = parse(readFileSync(configFile, 'utf8'))
  const oidc = { issuer: originOf('api'), clientId: 'ringset', admission: { values: ['*'] } }
  Object.assign(config.entry, { signIn: 'oidc', oidc, publicUrl: originOf('entry') })
  await cluster.killAll()
  writeFileSync(configFile, JSON.stringify(config))
  await cluster.startAll()
}

it('a back end reads no secret of an account, also not by a prefix', async () => {
  const { recordPort } = cluster.logicClient({
    credential: readFileSync(
      new Pki(cluster.directory).folder.issuedFile('backend', 'probe'),
      'utf8'
    )
  })
  const read = (key: string) =>
    recordPort.call('ada', 'RECORDS_READ', { owner: 'ada', key, after: '', limit: 10 })
  const { records } = await read('u/account/')
  expect(Object.keys(JSON.parse(`${records[0]!.value}`))).toEqual(['name', 'role', 'createdAtMs'])
  for (const key of ['', 'u/', 'u/profile'])
    await expect(read(key)).rejects.toMatchObject({ code: 'FORBIDDEN' })
})

it.for(
  Object.entries({
    gateway: () => observed(bearers, bearer => tryGateway(ports.gateway, bearer)),
    console: () =>
      overHttp(
        'entry',
        '/console/api',
        Object.entries(consoleCalls).map(([name, method]) => `${method} /${name}`)
      ),
    'server API': () =>
      overHttp(
        'api',
        '/v1',
        ServerApi.methods
          .map(method => `POST ${pathOf(method).slice('/v1'.length)}`)
          .concat('GET /events')
      ),
    'peer port': () => observed(certificates, credential => tryPeerPort(ports.peer, credential)),
    'control port': () =>
      observed(certificates, credential => tryControlPort(ports.control, credential)),
    'relay port': () => observed(certificates, credential => tryRelayPort(ports.relay, credential)),
    'entry point': async () => {
      const withAccounts = await overHttp('entry', '/v1', await entryRoutes())
      await restartWithProvider()
      const others = (await entryRoutes()).filter(route => !(route in withAccounts))
      return { ...withAccounts, ...(await overHttp('entry', '/v1', others)) }
    }
  })
)(
  '%s: each principal may do exactly what docs/operate/security.md says',
  async ([port, observe]) => {
    expect(await observe()).toEqual(documented(port))
  }
)
