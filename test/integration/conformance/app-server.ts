import { once } from 'node:events'
import { createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { ClusterConfigInput } from '@ringset/control/config'
import { freePorts } from '@ringset/operations/launch'
import { onTestFinished } from 'vitest'
import { TestCluster } from '../../support/test-cluster.ts'

/** One process with all that an application needs: an entry point, a gateway and the server API. */
export async function startAppServer(settings: Partial<ClusterConfigInput> = {}) {
  const [entry = 0, api = 0, peerPort = 0, controlPort = 0, wsPort = 0] = await freePorts(5)
  const cluster = await TestCluster.start({
    cluster: { name: 'apps', slotCount: 64 },
    ...settings,
    sets: [{ id: 's1' }],
    nodes: [
      {
        id: 'n1',
        peerPort,
        controlPort,
        roles: [
          { role: 'arbiter', replica: 1 },
          { role: 'router', set: 's1', replica: 1 },
          { role: 'logic', id: 'l1', set: 's1' },
          { role: 'transfer', id: 't1', set: 's1', wsPort },
          { role: 'entry', id: 'e1', httpPort: entry },
          { role: 'api', id: 'api1', httpPort: api }
        ]
      }
    ]
  })
  return { cluster, ports: { entry, api } }
}

/** A public address for one test, like the proxy of a deployment. The server API is at `/api`. */
export async function startFront(ports: { entry: number; api: number }) {
  const front = {
    url: '',
    requests: 0,
    /** `up`, `down`, or the code with which it refuses each request. */
    state: 'up'
  }
  const server = createServer((incoming, outgoing) => {
    front.requests++
    if (front.state === 'down') return void outgoing.destroy()
    if (front.state !== 'up') {
      // A user who has to sign in again has not entered a password yet.
      const code = incoming.url === '/v1/login' ? 'SIGN_IN_REFUSED' : front.state
      return void outgoing.writeHead(403).end(JSON.stringify({ code }))
    }
    const { host, ...headers } = incoming.headers
    const path = incoming.url!.replace(/^\/api/, '')
    const port = path === incoming.url ? ports.entry : ports.api
    const forwarded = request(
      { host: '127.0.0.1', port, path, method: incoming.method, headers, agent: false },
      answer => {
        answer.pipe(outgoing.writeHead(answer.statusCode!, answer.headers))
      }
    )
    outgoing.once('close', () => forwarded.destroy())
    incoming.pipe(forwarded).on('error', () => outgoing.destroy())
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  front.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  return front
}
