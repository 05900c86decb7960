import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { freePorts, type RunningCluster, startCluster } from '@ringset/operations/launch'
import { afterAll, expect, it } from 'vitest'
import { post } from '../support/entry-harness.ts'
import { eventually } from '../support/eventually.ts'
import { builtProgram } from '../support/test-cluster.ts'

const directory = mkdtempSync(join(tmpdir(), 'ringset-entry-node-'))
let cluster: RunningCluster | undefined
afterAll(async () => {
  await cluster?.stopAll({ timeoutMs: 0 })
  cluster?.close()
  rmSync(directory, { recursive: true, force: true })
})

it('a node with only an entry point gets the routing table, and keeps it without arbiters', async () => {
  const [a, b, c, d, wsPort, tcpPort, httpPort] = (await freePorts(7)) as [
    ...[number, number, number, number, number, number, number]
  ]
  const set = 's1'
  const started = await startCluster({
    program: [builtProgram],
    dataDirectory: directory,
    config: {
      cluster: { name: 'apart' },
      entry: { signIn: 'demo' },
      sets: [{ id: set }],
      nodes: [
        {
          id: 'n1',
          peerPort: a,
          controlPort: b,
          roles: [
            { role: 'arbiter', replica: 1 },
            { role: 'router', set, replica: 1 },
            { role: 'transfer', id: 't1', set, tcpPort, wsPort },
            { role: 'logic', id: 'l1', set }
          ]
        },
        { id: 'n2', peerPort: c, controlPort: d, roles: [{ role: 'entry', id: 'e1', httpPort }] }
      ]
    }
  })
  cluster = started
  const login = () => post(`http://127.0.0.1:${httpPort}/v1/login`, { user: 'ann' })
  const gateways = [`ws://127.0.0.1:${wsPort}`]
  await eventually('the entry point knows the gateway', 10_000, async () => {
    const { body } = await login()
    return body.gateways?.length > 0 ? true : undefined
  })
  await started.killNode('n1')
  expect((await login()).body).toMatchObject({ uid: 'ann', gateways })
})
