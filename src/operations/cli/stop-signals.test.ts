import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { StopSignals } from './stop-signals.ts'

describe('stop signals', () => {
  let nowMs: number
  let signals: StopSignals
  beforeEach(() => {
    nowMs = 5_000
    vi.spyOn(performance, 'now').mockImplementation(() => nowMs)
    signals = new StopSignals({ exitsOnHurry: false })
  })
  afterEach(() => {
    signals.release()
    vi.restoreAllMocks()
  })

  const state = () => [signals.stop.aborted, signals.hurry.aborted]
  const signalled = (ms: number, signal: NodeJS.Signals) => {
    nowMs += ms
    process.emit(signal, signal)
    return state()
  }

  it('count a signal that npm forwards once, and treat a later one as urgent', () => {
    expect(state()).toEqual([false, false])
    expect(signalled(0, 'SIGINT')).toEqual([true, false])
    expect(signalled(20, 'SIGINT')).toEqual([true, false])
    expect(signalled(1_000, 'SIGINT')).toEqual([true, true])
  })

  it('do not treat a closed output pipe as urgent', () => {
    expect(signalled(0, 'SIGHUP')).toEqual([true, false])
    expect(signalled(1_000, 'SIGINT')).toEqual([true, false])
    expect(signalled(1_000, 'SIGHUP')).toEqual([true, false])
    expect(signalled(1_000, 'SIGINT')).toEqual([true, true])
  })
})
