import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { parseHistory } from '../check/history.ts'
import { HistoryRecorder } from './history-recorder.ts'

describe('a recorded history', () => {
  const folder = mkdtempSync(join(tmpdir(), 'ringset-history-'))
  afterAll(() => rmSync(folder, { recursive: true, force: true }))

  it.each([1, 2, 3, 7, 8])('is written whole in pieces of %i lines', linesToPiece => {
    const history = new HistoryRecorder(linesToPiece)
    for (let i = 0; i < 7; i++) history.add('n1', 'ok', 'epoch', null, { epoch: i })
    const file = join(folder, 'history.jsonl')
    history.writeTo(file)
    const found = [...parseHistory([readFileSync(file)])]
    expect(found.map(({ value }) => value)).toEqual([0, 1, 2, 3, 4, 5, 6].map(epoch => ({ epoch })))
    expect(history.judge().lines).toBe(7)
    expect(readFileSync(file, 'utf8').split('\n')).toHaveLength(8)
  })

  it('accepts faults of any length, and reports a line that cannot be written', () => {
    const history = new HistoryRecorder(2)
    history.fault(`${'x'.repeat(5_000)}\n`)
    history.fault('two')
    expect(() => {
      history.add('n1', 'ok', 'no\nname', null, null)
      history.add('n1', 'ok', 'epoch', null, { epoch: 1 })
    }).toThrow()
    history.add('n1', 'ok', 'epoch', null, { epoch: 2 })
    expect(history.judge().lines).toBe(3)
  })
})

it.each([
  [1, true],
  [0, false]
])('in era %i, a read may be the first to show a msgid of era 1: %s', (era, ok) => {
  const history = new HistoryRecorder()
  history.era = era
  history.add('a', 'invoke', 'send', 'p2p/a/b', { uid: 'a', deviceId: 'd', clientMsgId: 1 })
  history.add('b', 'invoke', 'latest', 'p2p/a/b', null)
  history.add('b', 'ok', 'latest', 'p2p/a/b', { msgid: 2 ** 32 + 1 })
  expect(history.judge().checks.find(({ name }) => name === 'session-log')!.ok).toBe(ok)
})
