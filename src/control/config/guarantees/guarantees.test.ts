import { clusterFile } from '@ringset/operations/deploy'
import { describe, expect, it } from 'vitest'
import { checkConfigText } from '../config.ts'
import type { BackupHistory } from './backups.ts'
import { fixedDifferences, foundationOf, idleChanges } from './configuration.ts'
import { evaluateGuarantees, type Facts, plannedVerdicts, weakenings } from './guarantees.ts'
import { type Machine, type StoreMember, storeDataCentres } from './losses.ts'

/** Each host name consists of its site's letter and a number. */
const inSites = (...hosts: string[]): Machine[] => hosts.map(host => ({ host, site: host[0] }))
const brief = (facts: Facts) =>
  evaluateGuarantees(facts)
    .map(({ level, text }) => `${level}: ${text}`)
    .join()

function configOf(edit = (text: string) => text, hosts = ['a', 'b', 'c']) {
  const text = clusterFile({ name: 'c', publicUrl: 'https://c.test', proxies: [], hosts, sets: 1 })
  return checkConfigText(edit(text)).config!
}

describe('messages', () => {
  it.each([
    ['a1 b1 c1', 'a1 b1 c1', /^ok: .* any one site/],
    ['a1 a2 b1', 'a1 a2 b1', /^ok: .* machine, but not that of a site/],
    ['a1 b1', 'a1 b1', /^ok: messages do not survive/],
    ['a1 a2 b1 c1', 'a1 a2 b1', /^fail: .* loss of a: set s1/],
    ['a1 a2 b1 c1', 'a1 a2 b1 c1', /^fail: .* loss of a:/],
    ['a1 b1 c1', 'a1 b1', /^fail: .* loss of a1/],
    ['a1 b1 c1', 'a1 b1 -c1', /^fail: .* loss of a1/],
    ['a1 b1 c1', '-a1 -b1 -c1', /^fail/],
    ['a1 b1 c1 d1 e1', 'a1 b1 c1 d1 -e1', /^ok: .* any one site/]
  ])('on %s, with the voters %s', (machines, hosts, verdict) => {
    const voters = hosts.split(' ').map(host => ({ host: host.slice(-2), isDown: host[0] === '-' }))
    const groups = [{ name: 'set s1', voters }]
    expect(
      brief({ 'message-copies': { machines: inSites(...machines.split(' ')), groups } })
    ).toMatch(verdict)
  })
})

describe('files in SeaweedFS', () => {
  const verdictOf = (machines: Machine[], parts: Record<string, Partial<StoreMember>>) => {
    const members = Object.entries(parts).map(([host, own]) => ({
      host,
      downParts: [],
      volumes: [],
      ...own
    }))
    return brief({ 'file-copies': { machines, store: { kind: 'bundled', members } } })
  }
  const three = inSites('a1', 'a2', 'b1', 'c1')
  const one = { volumes: [1] }

  it('need all parts, two copies, and three sites if there are three', () => {
    expect(verdictOf(three, { a1: one, b1: one, c1: {} })).toMatch(/^ok: .* any one site/)
    expect(verdictOf(three, { a1: one, b1: one, c1: { downParts: ['filer'] } })).toMatch(
      /^fail: .* c1/
    )
    expect(verdictOf(three, { a1: one, b1: {}, c1: {} })).toMatch(
      /^fail: .* only one copy of 1 volume/
    )
    expect(verdictOf(three, { a1: one, a2: {}, b1: one })).toMatch(/^fail: .* loss of a,/)
  })

  it('have their copies in different sites, if the store has several', () => {
    expect(verdictOf(inSites('a1', 'a2', 'b1'), { a1: one, a2: one, b1: {} })).toMatch(/^fail/)
    expect(storeDataCentres(three, ['a1', 'a2', 'b1'])).toEqual(['a', 'a', 'b'])
    expect(storeDataCentres(inSites('a1', 'a2', 'a3'), ['a1', 'a2', 'a3'])).toEqual([
      'a1',
      'a2',
      'a3'
    ])
  })
})

describe('backups', () => {
  const nowMs = 1e12
  const oldMs = nowMs - 27 * 3_600_000
  const recent = {
    nowMs,
    sinceMs: oldMs,
    lastMs: nowMs,
    hasFailed: false,
    isProduction: true,
    supervisor: ''
  }

  it.each<[Partial<BackupHistory>, RegExp]>([
    [{ stored: { atMs: nowMs, fault: '' } }, /^ok/],
    [{ hasFailed: true }, /^fail: the last backup failed/],
    [{ lastMs: oldMs }, /^fail: .* 26 hours/],
    [{ lastMs: 0 }, /^fail: .* 26 hours/],
    [{ lastMs: 0, sinceMs: nowMs }, /^warn: there is no backup yet/],
    [{ lastMs: 0, isProduction: false }, /^warn/],
    [{ stored: { atMs: 0, fault: 'it is empty' } }, /^fail: .* it is empty/],
    [{ stored: { atMs: oldMs, fault: '' } }, /^fail: .* over 26 hours/]
  ])('%j', (history, verdict) => {
    expect(brief({ backups: { place: 'remote', history: { ...recent, ...history } } })).toMatch(
      verdict
    )
  })

  it.each(['compose', 'kubernetes'])('have no remedy for systemd in %s', supervisor => {
    const [verdict] = evaluateGuarantees({
      backups: { place: 'remote', history: { ...recent, hasFailed: true, supervisor } }
    })
    expect(verdict!.remedy).toMatch(/^read `(docker compose|kubectl) logs/)
  })
})

it('a plan is weaker with fewer machines, or with backups nearer to them', () => {
  const remote = (text: string) =>
    text.replace(/to: \/var.*/, 'to: https://s3.test/b\n  credentialsFile: /key')
  const [bucket, usual, two] = [configOf(remote), configOf(), configOf(undefined, ['a', 'b'])].map(
    config => plannedVerdicts(config)
  )
  expect(weakenings(usual!, bucket!)).toEqual([])
  expect(weakenings(bucket!, usual!)).toEqual([expect.stringContaining('would be lost with them')])
  expect(weakenings(usual!, two!)).toEqual([expect.stringContaining('afterwards messages do not')])
})

it.each(['/mnt/backups', 'https://b:9000/x', 'https://c.test:9000/x'])(
  'backups in %s count less than those in a foreign bucket',
  place => {
    const [bucket, other] = ['https://s3.test/b', place].map(to =>
      plannedVerdicts(
        configOf(text => text.replace(/to: \/var.*/, `to: ${to}\n  credentialsFile: /key`))
      )
    )
    expect(weakenings(bucket!, other!)).toHaveLength(1)
  }
)

it('SeaweedFS guarantees nothing for the files in a folder', () => {
  const config = configOf(text => `${text}files: { folder: /mnt/files }\n`)
  expect(plannedVerdicts(config, ['a', 'b', 'c'])[1]!.text).toContain('/mnt/files')
})

describe('the configuration', () => {
  const before = configOf()
  const inCluster = (line: string) =>
    configOf(text => text.replace('\ncluster:\n', `$&  ${line}\n`))
  const tenants = 'tenants: [{ id: acme, prefix: acme-, slots: 4 }]'

  it('cannot change what the first start has fixed', () => {
    const weighted = configOf(text => text.replace('- id: s1', '- { id: s1, weight: 2 }'))
    expect(fixedDifferences(before, foundationOf(before))).toEqual([])
    expect(fixedDifferences(weighted, foundationOf(before))).toMatchObject([
      { field: 'sets.s1.weight' }
    ])
    expect(fixedDifferences(inCluster(tenants), foundationOf(before))).toEqual([
      { field: 'cluster.tenants', configured: 'acme "acme-" 4', inForce: 'none' }
    ])
  })

  it('refuses a new setting for a missing part, but not one that it had before', () => {
    const withHook = (fields: string) => configOf(text => `${text}hook: { ${fields} }\n`)
    expect(idleChanges(before, withHook('rooms: false'), undefined).join()).toContain('no hook')
    expect(idleChanges(before, withHook('rooms: false, module: /a.mjs'), undefined)).toEqual([])
    expect(idleChanges(withHook('rooms: false'), withHook('rooms: false'), undefined)).toEqual([])
    expect(idleChanges(withHook('rooms: false, module: /a.mjs'), before, undefined)).toEqual([])
  })
})
