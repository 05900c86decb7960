import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readFileSync } from 'node:fs'
import { getPriority } from 'node:os'
import { expect, it } from 'vitest'
import { lowerPriority } from './lower-priority.ts'

it('lowers the priority of another process and of its session', async () => {
  const child = spawn(process.execPath, ['-e', 'process.stdin.resume()'], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore']
  })
  const ended = once(child, 'exit')
  try {
    const pid = child.pid!
    await lowerPriority(pid, 5)
    expect(getPriority(pid)).toBe(Math.min(getPriority() + 5, 19))
    const session = `/proc/${pid}/autogroup`
    if (existsSync(session)) expect(readFileSync(session, 'utf8')).toMatch(/ nice 5$/m)
  } finally {
    child.stdin.end()
    await ended
  }
})

it('ignores a process that has ended, and process id 0', async () => {
  const own = getPriority()
  await lowerPriority(0, 5)
  expect(getPriority()).toBe(own)
  const child = spawn(process.execPath, ['-e', ''])
  await once(child, 'exit')
  await expect(lowerPriority(child.pid!, 5)).resolves.toBeUndefined()
})
