import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ignoring } from '@ringset/base'
import { readSecrets } from '@ringset/control/config'
import { healthOf } from '@ringset/control/health'
import { ClusterControl } from '@ringset/control/interface'
import { clusterStatus } from '@ringset/control/status'
import { freePorts } from '@ringset/operations/launch'
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import {
  confirmMaintenanceLease,
  leaseEnvironment,
  withMaintenanceLease
} from '../../../src/operations/roll/maintenance-lease.ts'
import { CommandLine } from '../../support/command-line.ts'
import { eventually } from '../../support/eventually.ts'
import { Supervisor } from '../../support/supervisor.ts'

const data = mkdtempSync(join(tmpdir(), 'ringset-maintenance-'))
const configFile = join(data, 'cluster.yaml')
const [ofArbiter, ofSet] = [new Supervisor(data), new Supervisor(data)]
const ringset = new CommandLine(data, data, 120_000)
let connect: string[]
let control: ClusterControl

const leased = <T>(work: () => Promise<T>) =>
  withMaintenanceLease(control, { purpose: 'a test', onLost() {} }, work)

async function changeLease(id: string, isRelease: boolean) {
  const request = { holder: { id, description: id, process: '' }, isRelease }
  return (await control.node('a').calls.changeMaintenanceLease(request)).holder
}

beforeAll(async () => {
  const ports = await freePorts(11)
  const node = (id: string, ...roles: object[]) => {
    return { id, peerPort: ports.pop(), controlPort: ports.pop(), roles }
  }
  const members = [1, 2, 3].map(n =>
    node(
      `m${n}`,
      { role: 'router', set: 's1', replica: n },
      { role: 'transfer', id: `t${n}`, set: 's1', tcpPort: ports.pop() },
      { role: 'logic', id: `l${n}`, set: 's1' }
    )
  )
  const nodes = [node('a', { role: 'arbiter', replica: 1 }), ...members]
  writeFileSync(configFile, JSON.stringify({ cluster: { name: 'a' }, sets: [{ id: 's1' }], nodes }))
  ofArbiter.start('a', configFile)
  for (const { id } of members) ofSet.start(id, configFile)
  connect = ['--connect', `127.0.0.1:${members[0]!.controlPort}`]
  control = await eventually('a node responds', 60_000, () =>
    ClusterControl.discover(connect[1]!, readSecrets(data).credential)
  )
  await eventually('it is healthy', 60_000, () =>
    ringset.json('node', 'restart', '--dry-run', '--set', 's1', ...connect)
  )
})

afterAll(async () => {
  control.close()
  ringset.close()
  await Promise.all([ofArbiter.kill(), ofSet.kill()])
  rmSync(data, { recursive: true, force: true })
})

it('the holder excludes other maintenance, but neither a recovery nor its own children', async () => {
  await leased(async () => {
    for (const words of [
      ['node', 'restart', '--without-arbiters', ...connect],
      ['upgrade', ...connect],
      ['set', 'add', 's2', '--config', configFile],
      ['set', 'replica', 'remove', '--yes', 's1', '3', '--accept-risk', ...connect],
      ['chaos', 'run', 'leader-kill', '--attach', '--accept-outages', ...connect]
    ]) {
      const { stderr } = await ringset.run(...words)
      expect(stderr.replaceAll(/\s+/g, ' '), words[0]).toContain('lease is held by a test')
    }
    await ringset.json('recover', ...connect)
    for (const [name, value] of Object.entries(leaseEnvironment())) vi.stubEnv(name, value)
    await ringset.json('upgrade', '--set', 's1', ...connect).finally(vi.unstubAllEnvs)
    expect((await changeLease('other', false))?.description).toContain('a test')
  })
  expect(await changeLease('other', true)).toBeUndefined()
})

it('the status names the holder', async () => {
  const status = async () => (await ringset.run('status', ...connect)).stdout
  expect(await leased(status)).toContain('The maintenance lease is held by a test, started by')
  expect(await status()).not.toContain('maintenance lease')
})

it('a drained node is safe to stop, and makes the other voters indispensable', async () => {
  const node = (...words: string[]) => ringset.json('node', ...words, ...connect)
  const refusal = async (id: string) => (await ringset.run('node', 'drain', id, ...connect)).stderr
  const leader = clusterStatus(await control.sample()).sets[0]!.router.leader!
  expect(await node('drain', leader)).toMatchObject({ changed: true, isSafeToStop: true })
  const sample = await control.sample()
  expect(clusterStatus(sample).sets[0]!.router.leader).not.toBe(leader)
  expect(clusterStatus(sample).drainedZones).toBeUndefined()
  expect(healthOf(sample).warnings).toContain(`node ${leader} is drained`)
  const other = leader === 'm1' ? 'm2' : 'm1'
  expect(await refusal(other)).toMatch(/set s1: without .*, 1 of 3 voters/)
  const forced = await ringset.run('node', 'drain', other, '--force', '--json', ...connect)
  expect([forced.code, JSON.parse(forced.stdout).isSafeToStop]).toEqual([5, false])
  await node('undrain', other)
  expect(await refusal('m9')).toContain('NODE_UNKNOWN')
  expect(await node('undrain', leader)).toMatchObject({ state: 'active', changed: true })
})

it('a holder that has lost the lease stops no node', async () => {
  await leased(async () => {
    await changeLease(leaseEnvironment().RINGSET_MAINTENANCE_LEASE!, true)
    const { calls } = control.node('m1')
    const scope = { mayPause: false, withoutArbiters: false }
    const stop = () => calls.stopIfSafe({ graceful: true, restart: true, ...scope })
    await expect(stop()).rejects.toMatchObject({ code: 'MAINTENANCE_LEASE_LOST' })
    await changeLease('the successor', false)
    await expect(stop()).rejects.toThrow('held by the successor')
    await expect(calls.drainTransfer({ transfer: 't1', force: false })).rejects.toThrow('expired')
    await expect(confirmMaintenanceLease()).rejects.toThrow('has expired')
  }).catch(ignoring('MAINTENANCE_LEASE_LOST'))
  expect(ofSet.exits).toEqual([])
  expect(await changeLease('the successor', true)).toBeUndefined()
})

it('the lease of a killed command is free at once on its machine', async () => {
  await ringset.run('node', 'restart', '--set', 's1', '--exec', 'kill -9 $PPID', ...connect)
  expect((await changeLease('other', true))?.description).toContain('a rolling restart')
  await leased(async () => {})
  for (const n of [1, 2, 3])
    await control.node(`m${n}`).calls.undrainTransfer({ transfer: `t${n}` })
  await expect
    .poll(async () => (await control.sample()).table!.sets[0]!.transfers.map(({ state }) => state))
    .toEqual(['up', 'up', 'up'])
})

it('while the arbiters are down, a restart needs the override', async () => {
  await leased(async () => {
    await ofArbiter.kill()
    await expect(confirmMaintenanceLease()).rejects.toThrow('--without-arbiters')
  })
  expect((await ringset.run('node', 'restart', ...connect)).stderr).toContain('--without-arbiters')
  const report = await ringset.json('node', 'restart', '--without-arbiters', ...connect)
  expect(report).toMatchObject({ left: [], lost: 0, duplicated: 0, errors: 0 })
  expect(ofSet.exits.sort()).toEqual(['m1 75', 'm2 75', 'm3 75'])
})
