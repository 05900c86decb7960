import { type BasicClient, Files, type Message } from '@ringset/sdk/internal/client'
import { expect } from 'vitest'
import type { CaseGroup } from './life-groups.ts'
import { expectImported, type Imported } from './life-imports.ts'

/** An acknowledged message. Its attachment contains its original text. */
export interface Sent {
  readonly session: string
  readonly msgid: number
  readonly from: string
  /** The message itself, and its edits. */
  readonly versions: { msgid: number; readonly text: string }[]
  readonly file: Awaited<ReturnType<Files['upload']>> | undefined
  isRecalled: boolean
}

/** The expected state of a cluster. Each backup keeps a clone of it. */
export interface Model {
  readonly sent: Sent[]
  /** The losses that the cluster has reported to the operator. */
  gaps: readonly { readonly session: string; readonly from: number; readonly to: number }[]
  /** A member of the group who can be erased. */
  guest: string
  /** The last of these groups has not ended yet. */
  readonly cases: CaseGroup[]
  /** Erased users, banned ones, and the keys of deactivated ones. */
  readonly ended: { erased: string[]; banned: string[]; keys: string[] }
  sets: string[]
  readonly imported: Imported
  /** See `LifeOfBots`. */
  readonly bots: {
    readonly messages: { msgid: number; text: string; thread?: number; isOfBot?: true }[]
    /** The id of the open stream. */
    stream: string
    idleAtMs: number
    webhookPath: string
  }
}

export const isLost = ({ gaps }: Pick<Model, 'gaps'>, session: string, msgid: number): boolean =>
  gaps.some(gap => gap.session === session && gap.from <= msgid && msgid <= gap.to)

/** Reads in small pages, so that they begin and end at every kind of message. */
export async function wholeHistory(client: BasicClient, session: string): Promise<Message[]> {
  const all: Message[] = []
  for (;;) {
    const from = (all.at(-1)?.msgid ?? 0) + 1
    const { messages } = await client.history(session, { from, limit: 13 })
    if (messages.length === 0) return all
    all.push(...messages)
  }
}

/** Compares the history, the files and the search of a member of all conversations. */
export async function expectModel(
  model: Model,
  reader: BasicClient,
  isTrial = false
): Promise<void> {
  const present = model.sent.filter(({ session, msgid }) => !isLost(model, session, msgid))
  const textOf = ({ session, versions, isRecalled }: Sent): string =>
    isRecalled ? '' : versions.findLast(({ msgid }) => !isLost(model, session, msgid))!.text
  for (const session of new Set(model.sent.map(sent => sent.session))) {
    const history = await wholeHistory(reader, session)
    const shown = history
      .filter(({ type }) => type !== 'break')
      .map(message => `${message.msgid} ${message.from} ${message.text}`)
    const wanted = present.filter(sent => sent.session === session)
    expect(shown, session).toEqual(wanted.map(sent => `${sent.msgid} ${sent.from} ${textOf(sent)}`))
    const breaks = history.filter(({ type }) => type === 'break').map(({ msgid }) => msgid)
    for (const gap of model.gaps) if (gap.session === session) expect(breaks).toContain(gap.to)
  }
  const files = new Files(reader)
  for (const { session, file, versions, isRecalled } of present) {
    if (file === undefined || (isTrial && isRecalled)) continue
    const content = () =>
      files.download(session, file).then(
        blob => blob.text(),
        error => error.code
      )
    await expect
      .poll(content, { interval: 500 })
      .toBe(isRecalled ? 'FILE_NOT_FOUND' : versions[0]!.text)
  }
  await expectImported(
    model.imported.messages.filter(({ session, msgid }) => !isLost(model, session, msgid)),
    session => wholeHistory(reader, session)
  )
  const { messages, partial } = await reader.search('needle', { limit: 100 })
  // The index of the archive is not used if it may differ from the trial's own messages.
  if (isTrial && partial) return
  expect(messages.map(({ text }) => text).sort()).toEqual(
    present
      .map(textOf)
      .filter(text => text.includes('needle'))
      .sort()
  )
  expect(partial).toBe(model.gaps.length > 0)
}
