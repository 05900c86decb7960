import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ClusterConfigInput } from '@ringset/control/config'
import { freePorts } from '@ringset/operations/launch'
import { TestCluster } from './test-cluster.ts'

export interface ApiCluster {
  readonly test: TestCluster
  readonly url: string
  readonly grpcAddress: string
  readonly entry: string
}

/**
 * One set in one process, the tenant `acme`, and an API server with an entry point in another one.
 */
export async function startApiCluster(
  settings: Partial<ClusterConfigInput> = {}
): Promise<ApiCluster> {
  const ports = await freePorts(8)
  const httpPort = ports.pop()!
  const grpcPort = ports.pop()!
  const entryPort = ports.pop()!
  const node = (id: string) => ({ id, peerPort: ports.pop()!, controlPort: ports.pop()! })
  const test = await TestCluster.startIn(mkdtempSync(join(tmpdir(), 'ringset-api-')), {
    cluster: {
      name: 'api',
      slotCount: 64,
      isolateTenants: false,
      tenants: [{ id: 'acme', prefix: 'acme-', slots: 4 }]
    },
    sets: [{ id: 's1' }],
    nodes: [
      {
        ...node('n1'),
        roles: [
          { role: 'arbiter', replica: 1 },
          { role: 'router', set: 's1', replica: 1 },
          { role: 'transfer', id: 't1', set: 's1', tcpPort: ports.pop()! },
          { role: 'logic', id: 'l1', set: 's1' }
        ]
      },
      {
        ...node('n2'),
        roles: [
          { role: 'api', id: 'api1', httpPort, grpcPort },
          { role: 'entry', id: 'e1', httpPort: entryPort }
        ]
      }
    ],
    ...settings
  })
  const entry = `http://127.0.0.1:${entryPort}`
  return { test, entry, url: `http://127.0.0.1:${httpPort}`, grpcAddress: `127.0.0.1:${grpcPort}` }
}
