import type { ClusterControl } from '@ringset/control/interface'
import { statusWith } from '@ringset/test/support/control-messages.ts'
import { describe, expect, it } from 'vitest'
import { Restarts } from './restarts.ts'

const before = statusWith({
  nodeId: 'm2',
  bootId: 1,
  state: 'running',
  peerAddress: '[fd00::2]:7001'
})

/** Simulates a node that reports `bootId` after the command has run. */
function restartsWith(command: string | undefined, bootId = 2, timeoutMs = 10_000): Restarts {
  const sample = async () => ({ nodes: [{ id: 'm2', status: { ...before, bootId } }] })
  const node = () => ({ calls: { checkStop: async () => ({}) } })
  const control = { sample, node, slowdown: () => 1 } as unknown as ClusterControl
  return new Restarts(control, { command, timeoutMs })
}

describe('the restart of a node', () => {
  it('is refused without a supervisor or a command', () => {
    expect(restartsWith(undefined).fault(before)?.code).toBe('NOT_SUPERVISED')
    expect(restartsWith(undefined).fault({ ...before, supervised: true })).toBeUndefined()
    expect(restartsWith('true').fault(before)).toBeUndefined()
  })

  it('gives the command the node and its host', async () => {
    const restarts = restartsWith('test "$RINGSET_NODE $RINGSET_HOST" = "m2 fd00::2"')
    expect(await restarts.restart(before, () => {})).toMatchObject({ bootId: 2 })
  })

  it.each([
    ['exit 3', 2, 10_000, /exited with exit code 3/],
    ['sleep 60', 2, 50, /exited with SIGKILL/],
    ['true', 1, 1_000, /has not stopped after 1 s/]
  ])('fails with the command %s', async (command, bootId, timeoutMs, message) => {
    const restarted = restartsWith(command, bootId, timeoutMs).restart(before, () => {})
    await expect(restarted).rejects.toMatchObject({
      code: 'RESTART_FAILED',
      message: expect.stringMatching(message)
    })
  })
})
