import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { BasicClient } from '@ringset/sdk/internal/client'
import { expect } from 'vitest'
import { writeZip } from '../zip.ts'
import type { Site } from './site.ts'

/** What the imports from Slack have stored. */
export interface Imported {
  exports: number
  readonly messages: { readonly session: string; readonly msgid: number; readonly text: string }[]
}

type History = (session: string) => Promise<{ msgid: number; text: string; type: string }[]>

const messagesPerExport = 8

/**
 * Imports the next export, which includes the earlier ones. It has a channel, and the conversation
 * of Ann and Bob, which is in use.
 */
export async function importNext(site: Site, imported: Imported, history: History): Promise<void> {
  const path = join(site.cluster.directory, 'export.zip')
  const members = ['Uann', 'Ubob']
  const count = ++imported.exports * messagesPerExport
  const day = (name: string) =>
    Array.from({ length: count }, (_, i) => ({
      ts: `${1_500_000_000 + i}.0`,
      user: members[i % 2],
      text: `${name} ${i}`
    }))
  await writeZip(path, [
    ['users.json', () => members.map(id => ({ id, name: id }))],
    ['groups.json', () => [{ id: 'G1', name: 'past', members }]],
    ['dms.json', () => [{ id: 'D1', members }]],
    ['past/2017-07-14.json', () => day('channel')],
    ['D1/2017-07-14.json', () => day('direct')]
  ])
  writeFileSync(`${path}.users`, 'Uann ann\nUbob bob\n')
  await site.cli.json('user', 'import', 'slack', path, '--yes', '--user-map', `${path}.users`)
  const known = new Set(imported.messages.map(({ session, msgid }) => `${session} ${msgid}`))
  const added: Imported['messages'] = []
  for (const session of await importedSessions(await site.client('ann'))) {
    for (const { msgid, text, type } of await history(session)) {
      if (type !== 'break' && !known.has(`${session} ${msgid}`))
        added.push({ session, msgid, text })
    }
  }
  const wanted = ['channel', 'direct'].flatMap(name => day(name).slice(-messagesPerExport))
  expect(added.map(({ text }) => text).sort()).toEqual(wanted.map(({ text }) => text).sort())
  imported.messages.push(...added)
}

/** @param present the imported messages that the cluster has not reported as lost. */
export async function expectImported(present: Imported['messages'], history: History) {
  for (const session of new Set(present.map(message => message.session))) {
    const shown = (await history(session)).filter(({ type }) => type !== 'break')
    expect(shown.map(({ msgid, text }) => ({ session, msgid, text }))).toEqual(
      present.filter(message => message.session === session)
    )
  }
}

async function importedSessions(reader: BasicClient): Promise<string[]> {
  const { items } = await reader.conversations()
  return items.map(({ session }) => session).filter(id => /^group\/_?(past|slack)/.test(id))
}
