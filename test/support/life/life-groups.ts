import { Files } from '@ringset/sdk/internal/client'
import { expect } from 'vitest'
import { textIn } from '../text-in.ts'
import { wholeHistory } from './life-model.ts'
import { type Site, withinMs } from './site.ts'

/** A group of `dan` and `eve`. Its name is also in its title, its messages and its file. */
export interface CaseGroup {
  readonly name: string
  readonly file: Awaited<ReturnType<Files['upload']>>
  ending?: 'deleted' | 'removed'
}

const sessionOf = ({ name }: Pick<CaseGroup, 'name'>): string => `group/${name}`

/** Creates a group with more messages than the routers keep, so that some are only archived. */
export async function createCase(site: Site, name: string): Promise<CaseGroup> {
  const [dan, session] = [await site.client('dan'), sessionOf({ name })]
  const text = `about ${name}`
  await dan.group(name).create({ members: ['eve'], title: text, formerMembers: 'nothing' })
  const file = await new Files(dan).upload(session, new Blob([text]))
  await dan.send(session, { text, files: [file] })
  for (let i = 0; i < 8; i++) await dan.send(session, text)
  return { name, file }
}

export async function endCase(site: Site, group: CaseGroup, ending: 'deleted' | 'removed') {
  if (ending === 'deleted') await site.cli.json('group', 'delete', group.name, '--yes')
  else await (await site.client('dan')).group(group.name).remove(['eve'])
  group.ending = ending
}

/**
 * Checks that `eve` has no access to a group that has ended for her.
 * @param stored returns what the archive and the file store hold.
 */
export async function expectEnded(
  site: Site,
  group: CaseGroup,
  stored: () => Promise<string>
): Promise<void> {
  if (group.ending === undefined) return
  const [eve, session] = [await site.client('eve'), sessionOf(group)]
  const text = `about ${group.name}`
  const seen = [await wholeHistory(eve, session), await eve.conversations(), await eve.search(text)]
  expect(textIn(seen)).not.toContain(text)
  await expect(new Files(eve).download(session, group.file)).rejects.toThrow()
  if (group.ending === 'removed') return
  const traces = async () => {
    const all = await stored()
    return [text, group.file.id].filter(trace => all.includes(trace))
  }
  await expect.poll(traces, { timeout: withinMs, interval: 250 }).toEqual([])
  await expect((await site.client('dan')).group(group.name).create()).rejects.toThrow()
}
