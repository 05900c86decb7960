import { spawnSync } from 'node:child_process'
import { toolModules } from '@ringset/tools/installed.ts'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { runInHermes } from '../../support/hermes.ts'
import { AppState, loadReactNative, MemoryStorage } from '../../support/react-native.ts'
import { isLongRun } from '../../support/sample.ts'
import { TestCluster } from '../../support/test-cluster.ts'

let test: TestCluster
let entry: string
beforeAll(async () => {
  test = await TestCluster.startSmall()
  entry = (await test.status()).entries[0]!.url
})
afterAll(() => test?.close())

it('Hermes compiles the bundle', () => {
  const system = process.platform === 'darwin' ? 'osx' : 'linux64'
  const compiler = `${toolModules}/hermes-compiler/hermesc/${system}-bin/hermesc`
  const words = ['-w', '-dump-bytecode', 'dist/sdk/react-native.cjs']
  const { status, stderr } = spawnSync(compiler, words, { stdio: ['ignore', 'ignore', 'pipe'] })
  expect([status, `${stderr}`]).toEqual([0, ''])
})

// Babel takes most of its time.
if (isLongRun)
  it('an app in Hermes talks by both transports, and continues after a restart', async () => {
    const result = await runInHermes(`async sdk => {
    const values = new Map()
    const storage = {
      getItem: async key => values.get(key) ?? null,
      setItem: async (key, value) => void values.set(key, value),
      removeItem: async key => void values.delete(key)
    }
    const appState = { addEventListener: () => ({ remove() {} }) }
    const options = { entry: '${entry}', storage, appState }
    const cy = await sdk.connect({ ...options, user: 'cy' })
    const dee = await sdk.connect({ ...options, user: 'dee', polling: 'always', startAt: 'oldest' })
    const received = []
    const all = new Promise(resolve => {
      dee.on('message', ({ from, text }) => from === 'cy' && received.push(text) === 5 && resolve())
    })
    const to = { to: 'dee' }
    await Promise.all(['1', '2', '上海 🙂'].map(text => cy.send(to, text)))
    await cy.send(to, { text: 'structured' })
    await dee.send({ to: 'cy' }, 'by polling')
    cy.send(to, 'unsent').catch(() => {})
    await cy.close()
    const again = await sdk.connect({ ...options, user: 'cy' })
    await all
    const { messages } = await again.history(sdk.p2pSession('cy', 'dee'), { newest: 2 })
    const isSameDevice = again.deviceId === cy.deviceId
    const polls = [again.isPolling, dee.isPolling]
    await Promise.all([again.close(), dee.close()])
    return { received, history: messages.map(({ text }) => text), isSameDevice, polls }
  }`)
    expect(result).toEqual({
      received: ['1', '2', '上海 🙂', 'structured', 'unsent'],
      history: ['by polling', 'unsent'],
      isSameDevice: true,
      polls: [false, true]
    })
  })

it('an app signs in, uses groups and files, and sends its unsent messages after a restart', async () => {
  const { sdk } = await loadReactNative()
  const options = { entry, user: 'ann', storage: new MemoryStorage(), appState: new AppState() }
  const to = { group: 'team' }
  const first = await sdk.connect(options)
  await first.group('team').create()
  const files = new sdk.Files(first)
  const file = await files.upload(to, new Blob(['grüße']), { name: 'plan 🙂.txt' })
  await first.send(to, { text: '上海 🙂'.repeat(50), files: [file] }, { key: 'plan' })
  expect(await (await files.download(to, file)).text()).toBe('grüße')
  expect((await new sdk.Directory(first).update({ name: 'Ann Lee' })).name).toBe('Ann Lee')
  for (const state of ['background', 'active']) options.appState.emit('change', state)
  first.send(to, 'late').catch(() => {})
  await first.close()
  expect(options.appState.listenerCount('change')).toBe(0)

  const second = await sdk.connect(options)
  onTestFinished(() => second.close())
  expect(second.deviceId).toBe(first.deviceId)
  const texts = async () =>
    (await second.search('', { from: 'ann' })).messages.map(message => message.text)
  await expect.poll(texts).toEqual(['late', '上海 🙂'.repeat(50)])
  await second.forget()
  expect(options.storage.values.size).toBe(0)
})
