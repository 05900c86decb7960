import { createHook } from 'node:async_hooks'
import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseConfig, readSecrets } from '@ringset/control/config'
import { ClusterControl } from '@ringset/control/interface'
import { nodeFeatures } from '@ringset/features/node'
import { runNode } from '@ringset/node/run'
import { freePorts } from '@ringset/operations/launch'
import { connect } from '@ringset/sdk/client'
import { expect, it, onTestFinished } from 'vitest'

/** Collects the call sites in features that create timers, until the test ends. */
function watchTimers(): Set<string> {
  const places = new Set<string>()
  const hook = createHook({
    init(_, type) {
      if (type !== 'Timeout') return
      const place = /src\/features\/(?!\S*node\.ts)[\w/.:-]+/.exec(new Error().stack!)
      if (place) places.add(place[0])
    }
  }).enable()
  onTestFinished(() => void hook.disable())
  return places
}

it('a feature that is off or unused sets no timer, and the methods of an absent one are refused', async () => {
  const [peerPort, controlPort, tcpPort, entryPort, httpPort] = await freePorts(5)
  const set = 's1'
  const roles = [
    { role: 'arbiter', replica: 1 },
    { role: 'router', set, replica: 1 },
    { role: 'logic', id: 'l1', set },
    { role: 'transfer', id: 't1', set, tcpPort },
    { role: 'entry', id: 'e1', httpPort: entryPort },
    { role: 'api', id: 'a1', httpPort }
  ]
  const off = { enabled: false }
  const config = parseConfig({
    cluster: { name: 'idle', slotCount: 16 },
    log: { level: 'error' },
    entry: { signIn: 'demo' },
    sets: [{ id: set }],
    nodes: [{ id: 'n1', peerPort, controlPort, roles }],
    calls: off,
    push: off,
    linkPreviews: off
  })
  const timers = watchTimers()
  // Statistics cannot be disabled.
  const features = nodeFeatures.filter(({ name }) => name !== 'statistics')
  const dataDirectory = mkdtempSync(join(tmpdir(), 'ringset-idle-'))
  const node = await runNode({ config, features, nodeId: 'n1', dataDirectory })
  onTestFinished(() => node.stop(false))
  const control = await ClusterControl.discover(
    `127.0.0.1:${controlPort}`,
    readSecrets(dataDirectory).credential
  )
  onTestFinished(() => control.close())
  await expect.poll(() => control.api.getUsers({ uids: ['ann'] })).toBeDefined()

  await using ann = await connect({ entry: `http://127.0.0.1:${entryPort}`, user: 'ann' })
  await ann.send({ to: 'bob' }, 'hello')
  await expect(control.api.getStatistics({})).rejects.toMatchObject({ code: 'UNSUPPORTED' })
  expect([...timers]).toEqual([])
})
