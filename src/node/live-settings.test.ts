import { noMetrics, silentLog, withDefaults } from '@ringset/base'
import { loadConfig, settableFields, valueIn, withOverrides } from '@ringset/control/config'
import { Limiter } from '@ringset/limits'
import { createTableKeeper, encodeTable } from '@ringset/routing-table/codec'
import { twoSetTable } from '@ringset/test/support/router-table.ts'
import { describe, expect, it } from 'vitest'
import { LiveSettings } from './live-settings.ts'
import { createMetrics } from './observe/metrics.ts'

const file = loadConfig('cluster-configs/single.yaml')
const listOf = (values: object) =>
  Object.entries(values).map(([name, value]) => ({ name, json: JSON.stringify(value) }))

function startNode(fields = {}) {
  const settings = new LiveSettings(file)
  const metrics = createMetrics()
  const keeper = createTableKeeper({ onConflict() {} })
  settings.follow(keeper, silentLog, metrics)
  let version = 0
  const publish = (values: object): void => {
    const next = { version: ++version, values: listOf(values) }
    keeper.adopt(
      encodeTable({ ...twoSetTable().table!, ...fields, epoch: version, settings: next })
    )
  }
  return { settings, metrics, publish }
}

describe('live settings', () => {
  it('change sections, derived objects and rates in place, and return to the file', () => {
    const { settings, publish } = startNode()
    const { limits, entry } = settings.config
    const derived = settings.derive(() => ({ bytes: limits.bodyBytes }))
    const options = withDefaults({ bytes: 0, other: 5 }, derived)
    const env = { nowMs: () => 0, metrics: noMetrics }
    const rate = new Limiter('nameGuesses', env, () => entry.failuresPerMinutePerUser)
    publish({ 'entry.failuresPerMinutePerUser': 1, 'limits.bodyBytes': 100 })
    expect([options.bytes, options.other]).toEqual([100, 5])
    expect([rate.of('ann').tryTake(), rate.of('ann').tryTake()]).toEqual([0, 60_000])
    expect(file.limits.bodyBytes).toBe(65_536)
    publish({})
    expect(options.bytes).toBe(65_536)
  })

  it.each([
    [undefined, false],
    [12, true]
  ])('isolate the tenants by default if the first level was %s: %s', (firstLevel, isolates) => {
    const { settings, publish } = startNode({ firstLevel })
    publish({})
    expect(settings.config.cluster.isolateTenants).toBe(isolates)
    publish({ 'cluster.isolateTenants': !isolates })
    expect(settings.config.cluster.isolateTenants).toBe(!isolates)
    publish({})
    expect(settings.config.cluster.isolateTenants).toBe(isolates)
  })

  it('ignore unknown fields, and stay as they are if a version is invalid here', () => {
    const { settings, metrics, publish } = startNode()
    publish({ 'devices.web': 2, 'later.field': 1 })
    publish({ 'devices.web': 3, 'limits.bodyBytes': 2 ** 20 })
    expect(settings.config.devices.web).toBe(2)
    expect(metrics.snapshot()).toEqual({ settings_version: 1, settings_refused_version: 2 })
  })

  it('accept the value of the file for every field', () => {
    const values = settableFields().map(name => [name, valueIn(file, name)])
    const defined = Object.fromEntries(values.filter(([, value]) => value !== undefined))
    expect(withOverrides(file, listOf(defined))).toEqual(file)
  })

  it.each([
    [{ 'limits.bodyByte': 1 }, 'did you mean limits.bodyBytes?'],
    [{ 'raft.heartbeatMs': 50 }, 'only in the configuration file'],
    [{ '__proto__.x': 1 }, 'there is no setting'],
    [{ 'devices.web': 0 }, 'devices.web must be at least 1'],
    [{ 'devices.web': null }, 'devices.web must be'],
    [{ 'entry.rules': [{ id: 'r', pool: 'none' }] }, 'entry.rules[0].pool is none'],
    [{ 'entry.networks': [{ cidr: 'x' }] }, 'entry.networks[0].cidr must be'],
    [{ 'presence.heartbeatMaxMs': 1_000 }, 'must not be more than presence.heartbeatMaxMs']
  ])('refuse %j', (values, text) => {
    expect(() => withOverrides(file, listOf(values))).toThrow(text)
  })
})
