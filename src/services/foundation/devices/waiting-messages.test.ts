import { missedRange } from '@ringset/protocol'
import { packet } from '@ringset/protocol/packets'
import { describe, expect, it, vi } from 'vitest'
import { WaitingMessages } from './waiting-messages.ts'

const pong = (more: boolean) =>
  packet('PONG', {
    serverTimeMs: 0,
    more,
    heads: [],
    reads: [],
    position: undefined,
    compare: false
  })

function withBacklog(more: boolean) {
  const waiting = new WaitingMessages([['group/g', missedRange(1, 1)]])
  const pass = vi.fn()
  waiting.pace(pong(more), 0, pass)
  return { waiting, pass }
}

describe('while messages wait for the client', () => {
  it('the next page is fetched only when the client has taken them', () => {
    const { waiting, pass } = withBacklog(true)
    waiting.resume(100)
    expect(pass).not.toHaveBeenCalled()
    waiting.clear()
    for (const nowMs of [200, 300]) waiting.resume(nowMs)
    expect(pass).toHaveBeenCalledOnce()
  })

  it('a slow client does not make the heartbeat time out', () => {
    const { waiting, pass } = withBacklog(true)
    waiting.resume(2_000)
    expect(pass).toHaveBeenCalledOnce()
    expect(withBacklog(false).pass).toHaveBeenCalledOnce()
  })
})
