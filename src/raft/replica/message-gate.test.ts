import { describe, expect, it } from 'vitest'
import { entryKinds, type RaftMessage } from '../types.ts'
import { MessageGate } from './message-gate.ts'

const append = (to: number, commit: number, texts: readonly string[] = []): RaftMessage => ({
  type: 'append',
  from: 1,
  to,
  term: 1,
  prevIndex: commit,
  prevTerm: 1,
  commit,
  entries: texts.map((text, i) => ({
    index: commit + 1 + i,
    term: 1,
    kind: entryKinds.normal,
    data: Buffer.from(text)
  }))
})

describe('the message gate', () => {
  it('sends the commit index with the next entries, else in the next tick', () => {
    const sent: RaftMessage[] = []
    const gate = new MessageGate(message => sent.push(message))
    gate.send(append(2, 1))
    gate.send(append(3, 1))
    expect(sent).toEqual([])
    gate.send(append(2, 1, ['a']))
    expect(sent).toEqual([append(2, 1, ['a'])])
    gate.tick()
    gate.tick()
    expect(sent).toEqual([append(2, 1, ['a']), append(3, 1)])
  })
})
