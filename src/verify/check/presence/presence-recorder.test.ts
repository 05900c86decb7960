import { expect, it } from 'vitest'
import { judge } from '../check.ts'
import type { HistoryLine } from '../history.ts'
import { PresenceRecorder } from './presence-recorder.ts'

it.each([
  ['pass', 'connect online online online confirm'],
  ['pass', 'connect online offline disconnect online connect online confirm'],
  ['pass', 'connect online offline'],
  ['fail', 'connect online offline confirm'],
  ['fail', 'connect online online offline offline offline online disconnect'],
  ['fail', 'connect elsewhere confirm'],
  ['unknown', 'connect disconnect']
])('%s: %s', (verdict, events) => {
  const recorder = new PresenceRecorder()
  for (const event of events.split(' ')) {
    const routes = event === 'offline' ? [] : [{ deviceId: 'd', transferId: event, connSeq: 1 }]
    if (event === 'connect') recorder.connected('u', 'd', route => route.transferId === 'online')
    else if (event === 'disconnect') recorder.disconnected('u', 'd')
    else if (event === 'confirm') recorder.confirm()
    else recorder.lookup(0)('u', routes)
  }
  const lines: HistoryLine[] = []
  recorder.writeTo({
    add: (process, type, f, key, value) => lines.push({ time: 0, process, type, f, key, value })
  })
  expect(judge(lines).verdict).toBe(verdict)
})
