import { expect, it } from 'vitest'
import { judge } from './check.ts'
import type { HistoryLine } from './history.ts'
import { PresenceRecorder } from './presence-recorder.ts'

/** Checks a sequence of events, one each second. */
function judged(events: string) {
  const recorder = new PresenceRecorder()
  for (const [second, event] of events.split(' ').entries()) {
    const routes = event === 'offline' ? [] : [{ deviceId: 'd', transferId: event, connSeq: 1 }]
    if (event === 'connect') recorder.connected('u', 'd', route => route.transferId === 'online')
    else if (event === 'disconnect') recorder.disconnected('u', 'd')
    else if (event === 'confirm') recorder.confirm()
    else recorder.lookup(second * 1_000)('u', routes)
  }
  const lines: HistoryLine[] = []
  recorder.writeTo({
    add: (process, type, f, key, value) => lines.push({ time: 0, process, type, f, key, value })
  })
  return judge(lines)
}

it.each([
  ['pass', 'connect online online online confirm'],
  ['pass', 'connect online offline disconnect online connect online confirm'],
  ['pass', 'connect online offline'],
  ['fail', 'connect online offline confirm'],
  ['fail', 'connect online online offline offline offline online disconnect'],
  ['fail', 'connect elsewhere confirm'],
  ['unknown', 'connect disconnect']
])('%s: %s', (verdict, events) => {
  expect(judged(events).verdict).toBe(verdict)
})

it.each([
  ['connect online offline offline online disconnect', /lookup at 2.0 s .* lacks .* at 4.0 s/],
  ['connect online offline confirm', /lookup at 2.0 s → \[\]/]
])('cites the first wrong lookup with its time: %s', (events, example) => {
  expect(judged(events).checks.find(({ name }) => name === 'presence')!.examples[0]).toMatch(
    example
  )
})
