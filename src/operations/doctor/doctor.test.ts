import { mkdtempDisposableSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { silentLog } from '@ringset/base'
import { dataFolder } from '@ringset/control/config'
import { checksOf } from '@ringset/control/health'
import { type ControlSource, startControlServer } from '@ringset/control/interface'
import { prepareSecrets } from '@ringset/control/pki'
import { toolFeatures } from '@ringset/features/tools'
import { constant } from '@ringset/net'
import { testCredential } from '@ringset/test/support/credentials.ts'
import { expect, it } from 'vitest'
import { freePorts } from '../launch/free-ports.ts'
import { diagnose, stopsProbes } from './doctor.ts'

it('skips its probes for a failing cluster, but not for a failing dependency', () => {
  const stopping = checksOf([]).flatMap(({ code, topic: check }) =>
    stopsProbes({ check, code, level: 'fail', text: '', remedy: '' }) ? code : []
  )
  expect(stopping).toEqual(expect.arrayContaining(['RequestsFailing', 'SetFenced']))
  expect(stopping.filter(code => /^(HookF|SignInF|FileStoreF|Sink|Handler)/.test(code))).toEqual([])
})

it('distinguishes nodes that reject the credential from stopped ones', async () => {
  const folder = dataFolder(mkdtempSync(join(tmpdir(), 'ringset-doctor-')))
  await prepareSecrets(folder.root, { nodes: [] })
  const [peerPort, port, tcpPort] = (await freePorts(3)) as [number, number, number]
  const roles = [
    { role: 'arbiter', replica: 1 },
    { role: 'router', set: 's1', replica: 1 },
    { role: 'transfer', id: 't1', set: 's1', tcpPort },
    { role: 'logic', id: 'l1', set: 's1' }
  ]
  const nodes = [{ id: 'n1', peerPort, controlPort: port, roles }]
  const config = { cluster: { name: 'c' }, sets: [{ id: 's1' }], nodes }
  writeFileSync(folder.configFile, JSON.stringify(config))
  const credential = constant(await testCredential('node', 'n1'))
  const options = { host: '127.0.0.1', port, credential, log: silentLog }
  const server = await startControlServer({ ...options, source: {} as ControlSource })
  try {
    const findings = await diagnose({ features: toolFeatures, dataDirectory: folder.root })
    const about = findings.filter(({ check }) => ['ports', 'nodes', 'cluster'].includes(check))
    expect(about).toMatchObject([
      { check: 'ports', level: 'ok' },
      {
        check: 'nodes',
        level: 'fail',
        text: expect.stringContaining('does not match the credential')
      }
    ])
  } finally {
    await server.close()
    rmSync(folder.root, { recursive: true, force: true })
  }
})

it('does not advise `up` for an installed node that has never started', async () => {
  using temporary = mkdtempDisposableSync(join(tmpdir(), 'ringset-doctor-'))
  const dataDirectory = temporary.path
  writeFileSync(dataFolder(dataDirectory).secretFile, '')
  const findings = await diagnose({ features: toolFeatures, dataDirectory })
  expect(findings.at(-1)!.remedy).toContain('that node has never started: read its log')
})
