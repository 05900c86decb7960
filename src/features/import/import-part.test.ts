import { breakAt, breakMessage, eraMessages } from '@ringset/protocol'
import { type Message, messageKinds, plainHeader } from '@ringset/protocol/packets'
import type { ServiceContext } from '@ringset/services/foundation'
import { expect, it } from 'vitest'
import { ImportPart } from './import-part.ts'

const message = (msgid: number, header: Partial<Message['header']> = {}): Message => ({
  msgid,
  from: 'ann',
  deviceId: '',
  clientMsgId: 0,
  type: 0,
  atMs: 0,
  body: Buffer.alloc(0),
  header: { ...plainHeader, ...header }
})
const imported = (msgid: number): Message => message(msgid, { importedAtMs: 1 })

function isUsed(stored: readonly Message[]): Promise<boolean> {
  const request = async (_uid: string, _kind: string, { from }: { from: number }) => ({
    messages: stored.filter(({ msgid }) => msgid >= from).slice(0, 2)
  })
  const context = { asBackend: () => ({ request }) } as unknown as ServiceContext
  const part = new ImportPart(context, 'origin', { session: 'p2p/ann/bob' })
  return part.isUsedBetween(0, stored.at(-1)!.msgid)
}

const roster = message(eraMessages + 1, { kind: messageKinds.hidden })

it.for([
  ['imported messages', [imported(1), imported(2), imported(3)]],
  ['a session that began after a restore', [breakMessage(1, 0, 0), roster]],
  ['a restore after an import', [imported(1), breakMessage(1, 1, 0), imported(eraMessages + 1)]]
] as const)('a session takes history after %s', async ([, stored]) => {
  expect(await isUsed(stored)).toBe(false)
})

it.for([
  ['a live message', [imported(1), message(2)]],
  ['a live message after a restore', [breakMessage(1, 0, 0), message(eraMessages + 1)]],
  ['a message that has disappeared', [imported(1), message(2, { kind: messageKinds.hidden })]],
  ['a deleted message', [imported(1), imported(3)]],
  ['a deleted message before a restore', [imported(1), breakMessage(1, 2, 0)]],
  ['a lost message', [imported(1), breakAt(2, 1, 0)]]
] as const)('a session takes no history after %s', async ([, stored]) => {
  expect(await isUsed(stored)).toBe(true)
})
