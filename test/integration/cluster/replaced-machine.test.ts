import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { dataFolder, readPlacement, writePlacement } from '@ringset/control/config'
import { freePorts } from '@ringset/operations/launch'
import { expect, it, onTestFinished } from 'vitest'
import { Supervisor } from '../../support/supervisor.ts'

const timeout = 40_000

it('a replaced machine loses against its replacement, whichever starts first', async () => {
  const [data, newData] = ['old', 'new'].map(name =>
    mkdtempSync(join(tmpdir(), `ringset-${name}-`))
  ) as [string, string]
  const [machines, newMachine] = [new Supervisor(data), new Supervisor(newData)]
  onTestFinished(async () => {
    await Promise.all([machines.kill(), newMachine.kill()])
    for (const folder of [data, newData]) rmSync(folder, { recursive: true })
  })
  const ports = await freePorts(12)
  const nodeAt = (n: number, place: number, hasGateway: boolean) => {
    const [peerPort, controlPort, tcpPort] = ports.slice(3 * (place - 1))
    const roles = [
      { role: 'arbiter', replica: n },
      { role: 'router', set: 's1', replica: n },
      ...(hasGateway ? [{ role: 'transfer', id: `t${n}`, set: 's1', tcpPort }] : []),
      ...(hasGateway ? [{ role: 'logic', id: `l${n}`, set: 's1' }] : [])
    ]
    return { id: `m${n}`, peerPort, controlPort, roles }
  }
  const configWith = (folder: string, third: object): string => {
    const nodes = [nodeAt(1, 1, true), nodeAt(2, 2, true), third]
    const file = join(folder, 'cluster.yaml')
    writeFileSync(file, JSON.stringify({ cluster: { name: 'r' }, sets: [{ id: 's1' }], nodes }))
    return file
  }
  const [before, after] = [
    configWith(data, nodeAt(3, 3, true)),
    configWith(newData, nodeAt(3, 4, false))
  ]
  const logOf = (folder: string, id: string) => readFileSync(join(folder, `${id}.log`), 'utf8')
  const recordFile = (folder: string): string => dataFolder(folder).placementFile('m3')
  const recordOf = (folder: string) => readPlacement(recordFile(folder))
  const opened = (): number => logOf(newData, 'm3').match(/"link_open"/g)?.length ?? 0

  machines.start('m1', before)
  await expect.poll(() => logOf(data, 'm1'), { timeout }).toContain('node_started')
  for (const id of ['m2', 'm3']) machines.start(id, before)
  await expect.poll(() => recordOf(data)?.listed, { timeout }).toBeDefined()
  await machines.kill(['m3'])
  const oldRecord = recordOf(data)!
  for (const name of ['secret', 'pki'])
    cpSync(join(data, name), join(newData, name), { recursive: true })
  newMachine.start('m3', after)
  await expect.poll(() => recordOf(newData)?.listed, { timeout }).toBeDefined()

  const bootOldMachine = async (): Promise<void> => {
    writePlacement(recordFile(data), oldRecord)
    machines.start('m3', before)
    await expect.poll(() => recordOf(data)?.copyReason, { timeout }).toBeDefined()
    await machines.kill(['m3'])
  }
  // The peers still dial the old address for the gateway that the new machine did not take.
  await bootOldMachine()
  expect(logOf(newData, 'm3')).not.toContain('link_closed')

  // The old machine starts while the new one is down, and the peers have restarted too.
  await Promise.all([machines.kill(), newMachine.kill()])
  for (const id of ['m1', 'm2']) machines.start(id, before)
  await bootOldMachine()
  const links = opened()
  newMachine.start('m3', after)
  await expect.poll(opened, { timeout }).toBeGreaterThanOrEqual(links + 2)
  expect([newMachine.exits, recordOf(newData)?.copyReason]).toEqual([[], undefined])
}, 240_000)
