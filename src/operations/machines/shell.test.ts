import type { ChildProcess } from 'node:child_process'
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { once } from 'node:events'
import { buffer } from 'node:stream/consumers'
import { gunzipSync } from 'node:zlib'
import { expect, it, onTestFinished } from 'vitest'
import { openShell, withTar } from './shell.ts'

it('keeps the output of tar for a reader that starts late, as after a slow DNS lookup', async () => {
  let closed: Promise<unknown> | undefined
  const onSpawn = (message: unknown): void => {
    closed = once((message as { process: ChildProcess }).process, 'close')
  }
  subscribe('child_process', onSpawn)
  onTestFinished(() => void unsubscribe('child_process', onSpawn))
  await withTar(['-c', '-z', '-f', '-', '-C', import.meta.dirname, 'shell.ts'], async tar => {
    await closed
    expect(`${gunzipSync(await buffer(tar.stdout))}`).toContain('withTar')
  })
})

it.each([
  ['exit 255 #', 'must accept `ssh` logins'],
  ['echo sudo: a password is required >&2; exit 1 #', 'must accept `ssh` logins'],
  ['echo error NO_LEADER >&2; exit 1 #', /^Fix the problem/]
])('blames the login only if it has failed: %s', async (ssh, remedy) => {
  const error = await openShell(ssh, () => {})('192.0.2.1', 'true').catch(error => error)
  expect(error.facts.remedy ?? error.remedy).toMatch(remedy)
})
