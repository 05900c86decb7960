import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { promisify } from 'node:util'
import type { ClusterStatus } from '@ringset/control/status'
import { freePorts } from '@ringset/operations/launch'
import { highestLevel } from '@ringset/routing-table'
import { expect, it, onTestFinished } from 'vitest'
import { CommandLine } from '../support/command-line.ts'
import { previousRelease } from '../support/previous-release.ts'

const previous = await previousRelease()
const timeout = 300_000

it('a damaged cluster is rolled back, unless it is finalized', { timeout }, async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ringset-rollback-'))
  const [data, configFile] = [join(folder, 'data'), join(folder, 'cluster.yaml')]
  const cli = new CommandLine(folder, data, timeout)
  onTestFinished(async () => {
    await cli.run('down')
    cli.close()
    rmSync(folder, { recursive: true })
  })
  const program = resolve(previous, 'dist/bin/ringset.js')
  const oldCli = (...words: string[]) => promisify(execFile)(program, [...words, '--data', data])
  const levels = async () => (await cli.status<ClusterStatus>()).nodes.map(node => node.knownLevel)
  const ports = await freePorts(9)
  const nodes = [1, 2, 3].map(n => {
    const [peerPort, controlPort, tcpPort] = ports.slice(3 * (n - 1))
    const roles = [
      { role: 'arbiter', replica: n },
      { role: 'router', set: 's1', replica: n },
      { role: 'transfer', id: `t${n}`, set: 's1', tcpPort },
      { role: 'logic', id: `l${n}`, set: 's1' }
    ]
    return { id: `m${n}`, peerPort, controlPort, roles }
  })
  writeFileSync(configFile, JSON.stringify({ cluster: { name: 'c' }, sets: [{ id: 's1' }], nodes }))
  await oldCli('up', '--detach', '--config', configFile)
  const { level: previousLevel } = await cli.status<ClusterStatus>()
  const upgrade = async () => {
    await expect.poll(async () => (await cli.run('status')).code, { timeout }).toBe(0)
    await cli.json('upgrade', '--rate', '5')
  }

  for (const lost of [['m3'], ['m2', 'm3']]) {
    await upgrade()
    for (const id of lost) await cli.json('node', 'kill', id)
    const rollback = ['upgrade', '--rollback', program]
    expect((await cli.run(...rollback)).stderr).toContain('--force')
    expect(await cli.json(...rollback, '--force')).toMatchObject({ unreachable: lost })
    expect(await levels()).toEqual(nodes.map(({ id }) => (lost.includes(id) ? 0 : previousLevel)))
    for (const id of lost) await oldCli('node', 'start', id)
  }

  await upgrade()
  await cli.json('upgrade', '--finalize')
  for (const id of ['m2', 'm3']) await cli.json('node', 'kill', id)
  expect((await cli.run('upgrade', '--rollback', program)).stderr).toContain('cannot roll back')
  expect(await levels()).toEqual([highestLevel, 0, 0])
})
