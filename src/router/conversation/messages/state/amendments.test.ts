import { encodeMessage } from '@ringset/protocol/content'
import { messageKinds, plainHeader } from '@ringset/protocol/packets'
import { MapRows } from '@ringset/test/support/map-rows.ts'
import { type CommandWriter, entryOf, message } from '@ringset/test/support/router-entries.ts'
import { expect, it } from 'vitest'
import { writeImport } from '#kernel/state/commands/channel-commands.ts'
import { newState } from '#kernel/state/sessions/sessions.ts'
import { RouterMachine, writeCommand } from '#router-machine.ts'
import { voided } from './amendments.ts'

it('a recall also erases bodies that a channel delivers in the middle of a slot move', () => {
  const machine = new RouterMachine()
  const copy = { slot: 62, session: 'p2p/cat/dan' }
  const arriving = { slot: 63, move: 8 }
  const body = Buffer.from('secret')
  const amending = (kind: number) => ({ ...plainHeader, kind, target: 1 })
  const original = { ...message(1, 'cat'), body }
  const edit = { ...message(2, 'cat'), body, header: amending(messageKinds.edit) }
  const recall = { ...message(3, 'cat'), header: amending(messageKinds.recall) }
  const messages = [original, voided(edit), recall].map(message => ({
    ...copy,
    msgid: message.msgid,
    message: encodeMessage(message)
  }))
  const late = [original, edit].map(one => ({
    ...copy,
    localMembers: 1,
    message: encodeMessage(one)
  }))
  const sessions = [{ ...copy, latest: 3, state: newState(), senders: Buffer.alloc(0) }]
  const script: CommandWriter[] = [
    writer => writeCommand(writer, 'own', { runs: [{ first: 0, count: 62, slotEpoch: 4 }] }),
    writer => writeCommand(writer, 'slotStep', { step: 'import', ...arriving, epoch: 0 }),
    writer => writeCommand(writer, 'importMessages', { ...arriving, messages }),
    writer => writeImport(writer, 's2', 1, late),
    writer => writeCommand(writer, 'importSessions', { ...arriving, sessions })
  ]
  const rows = new MapRows()
  const secrets = script.map((write, i) => {
    machine.apply(i + 1, entryOf(write), rows)
    return [...rows.map.values()].filter(value => value.includes(body)).length
  })
  expect(secrets).toEqual([0, 0, 0, 2, 0])
})
