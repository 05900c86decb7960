import { packet, priorities } from '@ringset/protocol/packets'
import { FaultTime } from '@ringset/test/support/fault-time.ts'
import { enter, overEach, push, start } from '@ringset/test/support/listener-suite.ts'
import { until } from '@ringset/test/support/until.ts'
import { expect, it } from 'vitest'
import { clientPeer, LinkFaults } from '../faults/link-faults.ts'

overEach('a client with a backlog', () => {
  it('that never reads loses pushes, then its connection at the hard limit', async () => {
    const limits = { softBacklogBytes: 100_000, hardBacklogBytes: 300_000, closingMs: 300 }
    const under = await start({ limits })
    const [raw, connId] = await enter(under)
    raw.socket.pause()
    const pushed = push(20_000)
    const signals = packet('NOTICE', { reads: [], signals: [] }, { priority: priorities.low })
    while (under.listener.send(connId, signals)) under.listener.send(connId, pushed)
    expect(under.listener.send(connId, pushed)).toBe(true)
    await until('a dropped push', () => !under.listener.send(connId, pushed))
    expect(under.closed).toEqual([])
    const history = packet('HISTORY_OK', { ...pushed.payload.pages[0]!, stale: false })
    expect(under.listener.send(connId, history)).toBe(true)
    await until('cut off', () => !under.listener.send(connId, history))
    await until('told', () => under.closed.length === 1)
  })

  it('receives a message that was stored under higher limits, and what follows it', async () => {
    const frameBytes = 512 * 1024
    const limits = { frameBytes, softBacklogBytes: frameBytes / 4, hardBacklogBytes: frameBytes }
    const under = await start({ limits })
    const [raw, connId] = await enter(under)
    const large = push(1024 * 1024)
    const history = packet('HISTORY_OK', { ...large.payload.pages[0]!, stale: false })
    const sent = [large, history, packet('LINK_PONG', {})]
    expect(sent.map(one => under.listener.send(connId, one))).toEqual([true, true, true])
    for (const { kind } of sent) await raw.first(kind)
    expect(under.closed).toEqual([])
  })

  it('that stays above the soft limit is closed after a timeout', async () => {
    const limits = { softBacklogBytes: 50_000, slowMs: 300, closingMs: 300 }
    const under = await start({ limits })
    const [raw, connId] = await enter(under)
    raw.socket.pause()
    const pushed = push(20_000)
    await until('a dropped push', () => !under.listener.send(connId, pushed))
    await until('told', () => under.closed.length === 1)
    raw.socket.resume()
    await raw.gone()
  })

  it('with the largest backlog is closed when all backlogs together are too large', async () => {
    const bounds = { softBacklogBytes: 2_000_000, hardBacklogBytes: 1e9, slowMs: 1e9 }
    const under = await start({ limits: { ...bounds, totalBacklogBytes: 4_400_000 } })
    const [largest, largestId] = await enter(under)
    const [other, otherId] = await enter(under)
    for (const { socket } of [largest, other]) socket.pause()
    const pushed = push(500_000)
    await until('a dropped push', () => !under.listener.send(largestId, pushed))
    const history = packet('HISTORY_OK', { ...pushed.payload.pages[0]!, stale: false })
    for (let i = 0; i < 2; i++) under.listener.send(largestId, history)
    await until('another', () => !under.listener.send(otherId, pushed))
    await until('cut off', () => under.closed.length > 0)
    expect(under.closed).toEqual([largestId])
    expect(under.listener.send(otherId, history)).toBe(true)
  })

  it('counts towards the total backlog even with few unsent bytes', async () => {
    const faults = new LinkFaults(new FaultTime())
    const under = await start({ faults, limits: { connections: 4, totalBacklogBytes: 30_000 } })
    const ids: number[] = []
    for (let i = 0; i < 4; i++) ids.push((await enter(under))[1])
    const plan = { cut: true, flapMs: 0, delayMs: 0, jitterMs: 0, lossShare: 0, bytesPerSecond: 0 }
    faults.set([{ peer: clientPeer, address: '', direction: 'out', ...plan }])
    for (const [i, bytes] of [3_500, 12_000, 3_500, 12_500].entries()) {
      under.listener.send(ids[i]!, push(bytes))
    }
    await until('cut off', () => under.closed.length > 0)
    expect(under.closed).toEqual([ids[3]])
  })
})
