import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { RingsetError } from '@ringset/base'
import { defaultRouterLimits } from '@ringset/router'
import { defaultTransferLimits, defaultTransferTimes } from '@ringset/transfer'
import * as fc from 'fast-check'
import { afterAll, describe, expect, it } from 'vitest'
import { allowsEveryone } from './allow-lists.ts'
import { describeProblem, readYaml } from './checked-yaml.ts'
import { checkConfigText, loadConfig, parseConfig } from './config.ts'
import { explainField, fieldDocs } from './explain.ts'
import { nearest } from './nearest.ts'
import { raftSettings } from './raft-timing.ts'
import { ruleNames } from './rules/rules.ts'
import type { ClusterConfigInput } from './schema/schema.ts'

const folder = mkdtempSync(join(tmpdir(), 'ringset-config-'))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

const single = `cluster:
  name: single
sets:
  - id: s1
nodes:
  - id: n1
    peerPort: 7001
    controlPort: 7011
    roles:
      - { role: arbiter, replica: 1 }
      - { role: router, set: s1, replica: 1 }
      - { role: transfer, id: t1, set: s1, tcpPort: 7021 }
      - { role: logic, id: l1, set: s1 }
`

/** Checks a configuration with the routers and arbiters in these zones. */
function warningsIn(zones: string) {
  const nodes = [...zones].map((zone, i) => ({
    id: `n${i}`,
    zone,
    peerPort: 7_100 + i,
    controlPort: 7_200 + i,
    roles: [
      { role: 'router', set: 's1', replica: i + 1 },
      ...(i < 3 ? [{ role: 'arbiter', replica: i + 1 }] : []),
      ...(i === 0
        ? [
            { role: 'transfer', id: 't1', set: 's1', tcpPort: 7_300 },
            { role: 'logic', id: 'l1', set: 's1' }
          ]
        : [])
    ]
  }))
  const { config, problems, warnings } = checkConfigText(
    JSON.stringify({ cluster: { name: 'zones' }, sets: [{ id: 's1' }], nodes })
  )
  expect([config === undefined, problems]).toEqual([false, []])
  return warnings
}

describe('a valid file with unsuitable zones', () => {
  it('is accepted, with a warning for each group that depends on one zone', () => {
    expect(warningsIn('abc')).toEqual([])
    expect(warningsIn('aab')).toEqual([])
    expect(warningsIn('aaa')).toEqual([])
    expect(warningsIn('aabbc').map(({ field }) => field)).toEqual(['nodes[1].zone'])
    const [routers, arbiters] = warningsIn('aaabc')
    expect(routers).toMatchObject({
      field: 'nodes[2].zone',
      rule: 'replicas-over-zones',
      text: expect.stringMatching(/^is a for 3 of the routers of set s1, 5 in all/)
    })
    expect(arbiters?.text).toMatch(/^is a for 3 of the arbiters, 3 in all/)
  })
})

const problemsOf = (text: string) =>
  checkConfigText(text).problems.map(found => describeProblem('f', found))

/** Applies one change to a valid configuration, and checks the result. */
function changed(change: (config: ClusterConfigInput) => void): string[] {
  const config = structuredClone(checkConfigText(single).config!) as ClusterConfigInput
  change(config)
  return checkConfigText(JSON.stringify(config)).problems.map(({ rule }) => rule)
}

describe('a valid file', () => {
  it('is loaded with every default filled in', () => {
    const path = join(folder, 'good.yaml')
    writeFileSync(path, single)
    const config = loadConfig(path)
    expect(config.cluster).toEqual({
      name: 'single',
      sharedBots: [],
      slotCount: 1024,
      rebalanceConnections: true,
      tenants: [],
      carry: 'stamp',
      origins: [],
      proxies: [],
      proxyProtocolFrom: [],
      relays: [],
      isolateTenants: 'auto',
      faultControl: false
    })
    expect(config.nodes[0]?.host).toBe('127.0.0.1')
    expect(config.raft.heartbeatMs).toBe(80)
    expect(parseConfig(config)).toEqual(config)
  })

  it('is converted to Raft settings in whole ticks', () => {
    const config = parseConfig({
      ...(checkConfigText(single).config as object),
      raft: { heartbeatMs: 50, electionMinMs: 250 }
    })
    expect(raftSettings(config)).toMatchObject({
      heartbeatTicks: 3,
      electionTicks: 13,
      recampaignTicks: 3,
      checkQuorumTicks: 18,
      preVote: true
    })
  })
})

describe('an invalid file', () => {
  it('is reported with file, line, field and rule of each problem', () => {
    const text = single
      .replace('name: single', 'name: single\n  slotCont: 7\n  slotCount: 0')
      .replace('set: s1, replica: 1', 'sett: s1, replica: 300')
      .replace('tcpPort: 7021', 'tcpPort: seven')
    expect(problemsOf(text)).toEqual([
      'f:3:3: cluster.slotCont is unknown; did you mean slotCount? [unknown-field]',
      'f:4:14: cluster.slotCount must be at least 16 [too-small]',
      'f:13:9: nodes[0].roles[1].set is missing [required]',
      'f:13:25: nodes[0].roles[1].sett is unknown; did you mean set? [unknown-field]',
      'f:13:44: nodes[0].roles[1].replica must be at most 255 [too-big]',
      'f:14:53: nodes[0].roles[2].tcpPort must be a number [invalid-type]'
    ])
  })

  it('has its cross-field rules checked even when it also has unknown fields', () => {
    const text = single
      .replace('7011', '7001')
      .replace('name: single', 'name: single\n  colour: red')
    expect(problemsOf(text)).toEqual([
      'f:3:3: cluster.colour is unknown [unknown-field]',
      'f:9:18: nodes[0].controlPort 127.0.0.1:7001 is already used at nodes[0].peerPort [port-unique]'
    ])
  })

  it('may be malformed YAML, another type, empty, missing or a YAML bomb', () => {
    expect(problemsOf('a: [1\nb: 2')[0]).toContain('[yaml]')
    expect(problemsOf('cluster: {name: a}\ncluster: {name: b}')[0]).toMatch(
      /^f:2:1: .*unique.*yaml/
    )
    expect(problemsOf('')).toEqual(['f:1:1: must be a mapping [invalid-type]'])
    expect(problemsOf('- 1')[0]).toContain('must be a mapping')
    expect(problemsOf(single.replace('logic', 'magic'))).toEqual([
      'f:13:17: nodes[0].roles[3].role must be router, transfer, logic, arbiter, api or entry [invalid-union]'
    ])
    const bomb = `a: &a [1,1,1,1,1,1,1,1,1]\n${Array.from({ length: 9 }, (_, i) => {
      const now = String.fromCharCode(98 + i)
      const before = String.fromCharCode(97 + i)
      return `${now}: &${now} [${Array(9).fill(`*${before}`).join(',')}]`
    }).join('\n')}`
    expect(problemsOf(bomb)[0]).toContain('[yaml]')
    expect(() => readYaml(join(folder, 'none.yaml'))).toThrow(/cannot be read \(ENOENT\)/)
    expect(() => readYaml(folder)).toThrow(/cannot be read \(EISDIR\)/)
  })

  it('throws CONFIG_INVALID with the first place as facts', () => {
    const path = join(folder, 'bad.yaml')
    writeFileSync(path, single.replace('7011', '7001'))
    let error: RingsetError | undefined
    try {
      loadConfig(path)
    } catch (thrown) {
      error = thrown as RingsetError
    }
    expect(error?.code).toBe('CONFIG_INVALID')
    expect(error?.facts).toEqual({
      file: path,
      line: 8,
      field: 'nodes[0].controlPort',
      rule: 'port-unique',
      problems: 1
    })
  })

  it('never causes an exception in the check', async () => {
    await fc.assert(
      fc.property(fc.anything({ maxDepth: 4 }), value => {
        const { config, problems } = checkConfigText(JSON.stringify(value) ?? '')
        expect(config === undefined).toBe(problems.length > 0)
      })
    )
    await fc.assert(
      fc.property(fc.nat(single.length - 1), fc.string({ maxLength: 4 }), (at, noise) => {
        const { config, problems } = checkConfigText(
          single.slice(0, at) + noise + single.slice(at + 1)
        )
        expect(config === undefined).toBe(problems.length > 0)
        for (const { line } of problems) expect(line).toBeGreaterThan(0)
      })
    )
  })
})

const tenant = (prefix: string, id = 'acme') => ({ id, prefix, slots: 8 })

describe('tenants', () => {
  const problemsWith = (...tenants: unknown[]) =>
    changed(c => Object.assign(c.cluster, { tenants }))

  it('have a name, a prefix of at most 32 bytes and slots of their own', () => {
    expect(problemsWith(tenant('acme-'), tenant('用户-', 'users'))).toEqual([])
    expect(problemsWith(tenant(''))).toEqual(['custom'])
    expect(problemsWith(tenant('ü'.repeat(17)))).toEqual(['custom'])
    expect(problemsWith(tenant('a\n'))).toEqual(['custom'])
    expect(problemsWith({ ...tenant('a'), slots: 0 })).toEqual(['too-small'])
    expect(problemsWith({ ...tenant('a'), id: 'a/b' })).toEqual(['invalid-format'])
    expect(problemsWith({ id: 'a' })).toEqual(['required', 'required'])
  })
})

describe('each cross-field rule', () => {
  const breaks: Record<string, (config: ClusterConfigInput) => void> = {
    'slot-count-power-of-two': c => Object.assign(c.cluster, { slotCount: 1000 }),
    'slots-for-every-set': c => {
      c.cluster.slotCount = 16
      for (let i = 2; i <= 17; i++) c.sets.push({ id: `s${i}` })
    },
    'tenant-id-unique': c => Object.assign(c.cluster, { tenants: [tenant('a-'), tenant('b-')] }),
    'tenant-prefixes-apart': c =>
      Object.assign(c.cluster, { tenants: [tenant('acme-'), tenant('ac', 'ac')] }),
    'tenants-leave-slots': c =>
      Object.assign(c.cluster, { slotCount: 16, tenants: [tenant('a-'), tenant('b-', 'b')] }),
    'set-id-unique': c => c.sets.push({ id: 's1' }),
    'node-id-unique': c => c.nodes.push({ ...c.nodes[0]!, host: '127.0.0.2' }),
    'role-id-unique': c => c.nodes[0]!.roles.push({ role: 'logic', id: 'l1', set: 's1' }),
    'replica-unique': c =>
      c.nodes.push({
        id: 'n2',
        peerPort: 1,
        controlPort: 2,
        roles: [{ role: 'router', set: 's1', replica: 1 }]
      }),
    'one-replica-per-node': c => c.nodes[0]!.roles.push({ role: 'arbiter', replica: 2 }),
    'port-unique': c => Object.assign(c.nodes[0]!, { peerPort: 7021 }),
    'set-exists': c => c.nodes[0]!.roles.push({ role: 'logic', id: 'l2', set: 's9' }),
    'set-complete': c => c.sets.push({ id: 's2' }),
    'gateway-has-port': c => c.nodes[0]!.roles.push({ role: 'transfer', id: 't2', set: 's1' }),
    'tcp-in-every-set': c => {
      c.sets.push({ id: 's2' })
      c.nodes[0]!.roles.push({ role: 'transfer', id: 't2', set: 's2', wsPort: 7023 })
    },
    'web-socket-in-every-set': c => {
      c.sets.push({ id: 's2' })
      c.nodes[0]!.roles.push(
        { role: 'router', set: 's2', replica: 1 },
        { role: 'transfer', id: 't2', set: 's2', tcpPort: 7022, wsPort: 7023 },
        { role: 'logic', id: 'l2', set: 's2' }
      )
    },
    'mqtt-in-every-set': c => {
      c.sets.push({ id: 's2' })
      c.nodes[0]!.roles.push({ role: 'transfer', id: 't2', set: 's2', mqttPort: 7023 })
    },
    'encrypted-in-every-set': c => {
      c.sets.push({ id: 's2' })
      const wsAddress = 'wss://chat.example.com/gw2'
      c.nodes[0]!.roles.push(
        { role: 'router', set: 's2', replica: 1 },
        { role: 'transfer', id: 't2', set: 's2', tcpPort: 7022, wsPort: 7023, wsAddress },
        { role: 'transfer', id: 't3', set: 's1', tcpPort: 7024, wsPort: 7025 },
        { role: 'logic', id: 'l2', set: 's2' }
      )
    },
    'set-founded': c => Object.assign(c.nodes[0]!.roles[1]!, { join: true }),
    'arbiter-exists': c => c.nodes[0]!.roles.shift(),
    'certificate-with-key': c => Object.assign(c, { tls: { certificate: '/etc/chat.pem' } }),
    'one-certificate': c =>
      Object.assign(c, { tls: { certificate: '/c.pem', key: '/k.pem', useNodeCertificate: true } }),
    'clients-encrypted': c => Object.assign(c.nodes[0]!, { listenHost: '0.0.0.0' }),
    'hook-complete': c => Object.assign(c, { hook: { url: 'http://127.0.0.1/hook' } }),
    'handler-endpoints-complete': c => Object.assign(c, { handlers: { endpoints: [{ id: 'a' }] } }),
    'host-names-one-machine': c => Object.assign(c.nodes[0]!, { host: '0.0.0.0' }),
    'heartbeat-below-half-election': c => Object.assign(c.raft!, { heartbeatMs: 125 }),
    'heartbeat-range': c => Object.assign(c.presence!, { heartbeatMinMs: 300_001 }),
    'lease-outlasts-failover': c => Object.assign(c.raft!, { electionMinMs: 2501 }),
    'down-after-three-announcements': c => Object.assign(c.arbiter!, { announceMs: 1001 }),
    'body-fits-frame': c => Object.assign(c.limits!, { bodyBytes: 1_048_576 }),
    'backlog-holds-a-frame': c => Object.assign(c.limits!, { pushBacklogHardBytes: 65_536 }),
    'sink-id-unique': c => c.events!.sinks!.push({ id: 'a' }, { id: 'a' }),
    'sink-has-address': c => c.events!.sinks!.push({ id: 'a', url: 'nats://queue' }),
    'webhook-signed-and-encrypted': c =>
      c.events!.sinks!.push({ id: 'a', url: 'http://crm.example/', secretFile: '/s' }),
    'one-complete-archive': c =>
      c.events!.sinks!.push({ id: 'a', type: 'postgres', types: ['message.*'] }),
    'event-types-exist': c => c.events!.sinks!.push({ id: 'a', types: ['messages.*'] }),
    'reminders-have-own-sink': c => c.events!.sinks!.push({ id: 'a', types: ['message.unread'] }),
    'namespace-prefix-unique': config => {
      config.permissions = { namespaces: ['a-', 'A-'].map(prefix => ({ prefix, allow: [] })) }
    },
    'namespace-prefix-literal': config => {
      config.permissions = { namespaces: [{ prefix: 'a-*', allow: [] }] }
    },
    'presence-needs-closed-groups': config => {
      config.permissions = { namespaces: [{ prefix: 'a-', allow: ['presence', 'manage'] }] }
    },
    'backup-repository': c => Object.assign(c, { backup: { to: 's3://bucket' } }),
    'one-file-store': config => {
      config.files = { folder: '/files', s3: { url: 'https://s3.example.com/a' } }
    },
    'relay-id-unique': c => Object.assign(c.cluster, { relays: [{ id: 'r' }, { id: 'r' }] }),
    'relay-has-ports': c => Object.assign(c.cluster, { relays: [{ id: 'r' }] }),
    'relay-reaches-gateways': c => Object.assign(c.cluster, { relays: [{ id: 'r', wsPort: 1 }] }),
    'at-most-two-relays': c =>
      Object.assign(c.cluster, { relays: [{ id: 'r', linkPort: 1, via: ['r'] }] }),
    'demo-on-loopback': c => {
      c.entry!.signIn = 'demo'
      c.nodes[0]!.host = '10.0.0.1'
      c.nodes[0]!.roles.push({ role: 'entry', id: 'e1', httpPort: 7030 })
    },
    'mail-complete': c => Object.assign(c, { mail: { url: 'smtp://localhost' } }),
    'apns-complete': c => Object.assign(c, { push: { apns: { keyId: 'K' } } }),
    'sms-complete': c => Object.assign(c, { sms: { url: 'http://localhost' } }),
    'calls-complete': c => Object.assign(c, { calls: { turn: { urls: ['turn:localhost'] } } }),
    'demo-without-proxy': c =>
      Object.assign(c.entry!, { signIn: 'demo', trustedProxies: ['10.0.0.0/8'] }),
    'jwt-has-one-key': c => Object.assign(c.entry!, { signIn: 'jwt' }),
    'jwks-for-one-application': c =>
      Object.assign(c.entry!.jwt!, { jwksUrl: 'https://id.example', issuer: 'id' }),
    'webhook-complete': c => Object.assign(c.entry!, { signIn: 'webhook' }),
    'oidc-complete': c =>
      Object.assign(c.entry!, { signIn: 'oidc', oidc: { admission: { values: ['*'] } } }),
    'admission-is-explicit': c => {
      const oidc = { issuer: 'https://id.test', clientId: 'ringset' }
      Object.assign(c.entry!, { signIn: 'oidc', publicUrl: 'https://chat.test', oidc })
    },
    'second-factor-has-accounts': c =>
      Object.assign(c.entry!, { accounts: { secondFactor: 'all' } }),
    'rule-id-unique': c => c.entry!.rules!.push({ id: 'r' }, { id: 'r' }),
    'rule-names-exist': c => c.entry!.rules!.push({ id: 'r', pool: 'p' }),
    'network-zone-exists': c => c.entry!.networks!.push({ cidr: '10.0.0.0/8', zone: 'z' }),
    'countries-need-database': c =>
      Object.assign(c.entry!, { countries: [{ codes: ['DE'], relays: ['r'] }] }),
    'sign-in-over-https': c => Object.assign(c.entry!.webhook!, { url: 'http://auth.example/' })
  }

  it('is tested with a configuration that breaks it', () => {
    expect(Object.keys(breaks).sort()).toEqual(ruleNames().sort())
  })

  it.each(ruleNames())('%s is reported', rule => {
    expect(changed(() => {})).toEqual([])
    expect(changed(breaks[rule]!)).toContain(rule)
  })

  it('accepts all notations of loopback, and other hosts if plaintext is allowed', () => {
    for (const host of ['127.9.9.9', 'localhost', '::1']) {
      expect(changed(c => Object.assign(c.nodes[0]!, { host }))).toEqual([])
    }
    expect(
      changed(c => {
        c.tls!.allowPlaintext = true
        c.nodes[0]!.host = '10.0.0.1'
      })
    ).toEqual([])
    expect(
      changed(c => {
        c.tls = { certificate: '/etc/chat.pem', key: '/etc/chat-key.pem' }
        c.nodes[0]!.host = '10.0.0.1'
      })
    ).toEqual([])
  })

  it.each(['0.0.0.0', '::', '0:0:0:0:0:0:0:0'])(
    'refuses every address at once, written as %s',
    host => {
      const everywhere = changed(c => {
        c.tls!.allowPlaintext = true
        c.nodes[0]!.host = host
      })
      expect(everywhere).toEqual(['host-names-one-machine'])
    }
  )
})

describe('the range of a field', () => {
  it('gives a gateway time for a second lease renewal', () => {
    const { renewMs } = defaultTransferTimes
    const withLease = (transferLeaseMs: number) =>
      changed(c => Object.assign(c.presence!, { transferLeaseMs }))
    expect(withLease(3 * renewMs)).toEqual([])
    expect(withLease(3 * renewMs - 1)).toEqual(['too-small'])
  })

  it('permits only frames that fit a page of messages', () => {
    const pageBytes = Math.max(defaultRouterLimits.pageBytes, defaultTransferLimits.pushBytes)
    const withFrame = (frameBytes: number) => changed(c => Object.assign(c.limits!, { frameBytes }))
    expect(withFrame(2 * pageBytes)).toEqual([])
    expect(withFrame(2 * pageBytes - 1)).toEqual(['too-small'])
  })
})

describe('explain', () => {
  it('has a description, a unit and a trade-off for every field', () => {
    const docs = fieldDocs()
    expect(docs.length).toBeGreaterThan(50)
    for (const doc of docs) {
      expect(doc.about, doc.field).toMatch(/^[A-Z`].*\.$/)
      expect(doc.tradeOff, doc.field).toMatch(/^[A-Z`].*\.$/)
      expect(doc.unit, doc.field).not.toBe('')
    }
    expect(new Set(docs.map(doc => doc.field)).size).toBe(docs.length)
  })

  it('finds a field, a section, a field of a list, and corrects typing errors', () => {
    expect(explainField('raft.heartbeatMs').docs).toHaveLength(1)
    expect(explainField('limits').docs.length).toBeGreaterThan(5)
    expect(explainField('nodes.host').docs[0]?.field).toBe('nodes[].host')
    expect(explainField('nodes[].roles[transfer].tcpPort').docs).toHaveLength(1)
    expect(explainField('heartbetMs')).toEqual({ docs: [], suggestion: 'raft.heartbeatMs' })
    expect(explainField('zzzzzzzzzzzzzzzzzzzz')).toEqual({ docs: [], suggestion: undefined })
  })

  it('suggests only similar names', () => {
    expect(nearest('slotcuont', ['slotCount', 'name'])).toBe('slotCount')
    expect(nearest('ab', ['xyz'])).toBeUndefined()
    expect(nearest('x'.repeat(10_000), ['slotCount'])).toBeUndefined()
  })
})

describe('an allow list', () => {
  const admitting = (values?: string[]) => {
    const oidc = { issuer: 'https://id.test', clientId: 'ringset', admission: values && { values } }
    const entry = { signIn: 'oidc', publicUrl: 'https://chat.test', oidc }
    return checkConfigText(`${single}entry: ${JSON.stringify(entry)}`)
  }

  it('allows everyone only if it says so', () => {
    expect([[], ['staff'], ['*']].map(allowsEveryone)).toEqual([false, false, true])
  })

  it('cannot lock out all users by being empty', () => {
    const problem = { field: 'entry.oidc.admission.values', line: single.split('\n').length }
    const problems = [undefined, [], ['*'], ['staff']].map(values => admitting(values).problems)
    expect(problems).toMatchObject([[problem], [problem], [], []])
  })
})
