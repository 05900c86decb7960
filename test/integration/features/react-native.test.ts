import { spawnSync } from 'node:child_process'
import { expect, it, onTestFinished } from 'vitest'
import { AppState, loadReactNative, MemoryStorage } from '../../support/react-native.ts'
import { TestCluster } from '../../support/test-cluster.ts'

it('Hermes compiles the bundle', () => {
  const system = process.platform === 'darwin' ? 'osx' : 'linux64'
  const compiler = `node_modules/hermes-compiler/hermesc/${system}-bin/hermesc`
  const words = ['-w', '-dump-bytecode', 'dist/src/sdk/react-native.cjs']
  const { status, stderr } = spawnSync(compiler, words, { stdio: ['ignore', 'ignore', 'pipe'] })
  expect([status, `${stderr}`]).toEqual([0, ''])
})

it('an app signs in, uses groups and files, and sends its unsent messages after a restart', async () => {
  const test = await TestCluster.startOnThree()
  onTestFinished(() => test.close())
  const { sdk } = await loadReactNative()
  const entry = (await test.status()).entries[0]!.url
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
