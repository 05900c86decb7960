import { expect, it } from 'vitest'
import { inheritedLimitBytes } from './host-meter.ts'

it('finds the memory limit of a parent control group', () => {
  const files: Record<string, string> = {
    '/proc/self/cgroup': '0::/chat.slice/ringset.service\n',
    '/sys/fs/cgroup/chat.slice/memory.max': '536870912\n',
    '/sys/fs/cgroup/chat.slice/ringset.service/memory.max': 'max\n'
  }
  expect(inheritedLimitBytes(path => files[path] ?? '')).toBe(2 ** 29)
  expect(inheritedLimitBytes(() => '')).toBe(Number.POSITIVE_INFINITY)
})
