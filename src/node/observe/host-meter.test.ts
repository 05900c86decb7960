import { expect, it } from 'vitest'
import { inheritedLimitBytes, reclaimableBytes } from './host-meter.ts'

it('finds the memory limit of a parent control group', () => {
  const files: Record<string, string> = {
    '/proc/self/cgroup': '0::/chat.slice/ringset.service\n',
    '/sys/fs/cgroup/chat.slice/memory.max': '536870912\n',
    '/sys/fs/cgroup/chat.slice/ringset.service/memory.max': 'max\n'
  }
  expect(inheritedLimitBytes(path => files[path] ?? '')).toBe(2 ** 29)
  expect(inheritedLimitBytes(() => '')).toBe(Number.POSITIVE_INFINITY)
})

it('counts the file cache of macOS as available', () => {
  const output = `Mach Virtual Memory Statistics: (page size of 16384 bytes)
Pages free:                                4000.
Pages inactive:                          300000.
Pages purgeable:                           2000.
File-backed pages:                       250000.
`
  expect(reclaimableBytes(output)).toBe(256_000 * 16_384)
  expect(reclaimableBytes('')).toBeUndefined()
})
