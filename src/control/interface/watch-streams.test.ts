import { setMaxListeners } from 'node:events'
import { silentLog } from '@ringset/base'
import { constant } from '@ringset/net'
import { benchmark } from '@ringset/test/support/benchmark.ts'
import { observationWith } from '@ringset/test/support/control-messages.ts'
import { credentialText, testCredential } from '@ringset/test/support/credentials.ts'
import { until } from '@ringset/test/support/until.ts'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { ControlClient } from './control-client.ts'
import { startControlServer } from './control-server.ts'
import type { ControlSource, NodeObservation } from './control-source.ts'

const credential = await credentialText('admin', 'test')
let closers: AsyncDisposableStack
beforeEach(() => {
  closers = new AsyncDisposableStack()
})

afterEach(() => closers.disposeAsync())

/** A fake node whose epoch counts how often its state has been read. */
async function watched() {
  let looks = 0
  const source = {
    sight: () => observationWith({ pid: 7, epoch: ++looks, replicas: [{ set: 's1' }] })
  } as unknown as ControlSource
  const own = constant(await testCredential('node', 'n1'))
  const options = { host: '127.0.0.1', port: 0, credential: own, source, log: silentLog }
  const server = await startControlServer(options)
  closers.defer(() => server.close())
  const clientWith = (given = credential): ControlClient => {
    const client = new ControlClient({ address: `127.0.0.1:${server.port}`, credential: given })
    closers.defer(() => client.close())
    return client
  }
  return { server, clientWith, looks: () => looks }
}

const ignore = (): void => {}

describe('watching a node', () => {
  it('reports its state immediately and at an interval, until the watcher aborts', async () => {
    const { clientWith, looks } = await watched()
    const enough = new AbortController()
    const seen: NodeObservation[] = []
    await clientWith().watch(10, enough.signal, sight => {
      if (seen.push(sight) === 3) enough.abort()
    })
    expect(seen.map(({ pid, epoch }) => [pid, epoch])).toEqual([
      [7, 1],
      [7, 2],
      [7, 3]
    ])
    expect(seen[0]!.replicas).toMatchObject([{ set: 's1', term: 0, leader: 0 }])
    const gone = looks()
    const other = new AbortController()
    let shown = 0
    await clientWith().watch(10, other.signal, () => {
      if (++shown === 20) other.abort()
    })
    // Except for one or two states in transit, nothing is read for the first watcher anymore.
    expect(looks() - gone).toBeLessThan(30)
  })

  it('ends when the node closes, which does not wait for watchers', async () => {
    const { server, clientWith } = await watched()
    const client = clientWith()
    let first = ignore
    const begun = new Promise<void>(resolve => {
      first = resolve
    })
    const over = client.watch(1_000, new AbortController().signal, () => first())
    await begun
    const fromMs = performance.now()
    await server.close()
    await over
    benchmark('ms to close the server', performance.now() - fromMs, 900)
  })

  it('needs the credential, a valid interval, and a free place', async () => {
    const { clientWith } = await watched()
    const enough = new AbortController()
    const unauthenticated = clientWith(await credentialText('backend', 'test'))
    await expect(unauthenticated.watch(10, enough.signal, ignore)).rejects.toMatchObject({
      code: 'UNAUTHENTICATED'
    })
    for (const everyMs of [0, 9, 60_001]) {
      const watching = clientWith().watch(everyMs, enough.signal, ignore)
      await expect(watching).rejects.toMatchObject({ code: 'USAGE' })
    }
    setMaxListeners(0, enough.signal)
    const client = clientWith()
    let begun = 0
    const all = Array.from({ length: 32 }, () => {
      return client.watch(60_000, enough.signal, () => begun++)
    })
    await until('all watch', () => begun === 32)
    await expect(client.watch(10, enough.signal, ignore)).rejects.toMatchObject({
      code: 'OVERLOADED'
    })
    enough.abort()
    await Promise.all(all)
  })
})
