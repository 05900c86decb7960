import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { writeZip } from '@ringset/test/support/zip.ts'
import { afterAll, expect, it, onTestFinished } from 'vitest'
import { SlackExport, slackFilesOf } from './slack-export.ts'
import { slackOrigins } from './slack-files.ts'
import { ZipArchive } from './zip-archive.ts'

const folder = mkdtempSync(join(tmpdir(), 'ringset-export-'))
afterAll(() => rmSync(folder, { recursive: true }))

const valid = {
  'users.json': [{ id: 'U1', name: 'ann' }],
  'channels.json': [{ id: 'C1', name: '设计' }]
}
const message = (ts: string) => ({ ts, user: 'U1', text: ts })

async function scanned(files: object, damage = (bytes: Buffer) => bytes) {
  const path = join(folder, 'export.zip')
  await writeZip(
    path,
    Object.entries(files).map(([name, content]) => [name, () => content])
  )
  writeFileSync(path, damage(readFileSync(path)))
  const source = new SlackExport(await ZipArchive.open(path))
  onTestFinished(() => source.zip.close())
  const losses: string[] = []
  await source.scan(
    (what, _, isDropped) => losses.push(isDropped ? `dropped ${what}` : what),
    () => {}
  )
  return { source, losses }
}

/** Overwrites a field in the central directory's first entry. */
const withField = (offset: number, value: number) => (bytes: Buffer) => {
  bytes.writeUInt32LE(value, bytes.indexOf('PK\x01\x02') + offset)
  return bytes
}

it.for<[string, object, ((bytes: Buffer) => Buffer)?]>([
  ['central directory', valid, bytes => bytes.subarray(0, 100)],
  ['checksum does not match', valid, withField(16, 1)],
  ['too many bytes', valid, withField(24, 3)],
  ['expands to more than', valid, withField(24, 2 ** 31)],
  [
    'is unsafe',
    { 'xx/a': '' },
    bytes => Buffer.from(bytes.toString('latin1').replaceAll('xx/a', '../a'), 'latin1')
  ],
  ['has no users.json', { 'notes.txt': '' }],
  ['is not a JSON array', { ...valid, '设计/2020-01-01.json': '[{' }],
  ['without a valid id', { 'users.json': [null] }],
  ['a unique id and name', { ...valid, 'groups.json': [{ id: 'G1', name: '设计' }] }]
])('refuses an archive with: %s', async ([text, files, damage]) => {
  await expect(scanned(files, damage)).rejects.toMatchObject({
    code: 'EXPORT_INVALID',
    message: expect.stringContaining(text)
  })
})

it('does not stop at a number of entries that has wrapped around, as macOS writes it', async () => {
  const withCount = (bytes: Buffer) => {
    bytes.writeUInt16LE(2, bytes.lastIndexOf('PK\x05\x06') + 10)
    return bytes
  }
  const files = { ...valid, '设计/2020-01-01.json': [message('1.0')] }
  // A real archive would have 65,536 more. This one is refused, instead of being read in part.
  await expect(scanned(files, withCount)).rejects.toMatchObject({ code: 'EXPORT_INVALID' })
})

it('orders messages across files, and reports those that it leaves out', async () => {
  const { source, losses } = await scanned({
    ...valid,
    '设计/2020-01-01.json': [message('4.1'), message('1.0'), null, message('9999999999.0')],
    '设计/2020-01-02.json': [message('2.0'), message('4.02')],
    'unlisted/2020-01-01.json': []
  })
  const positions: number[] = []
  for await (const day of source.messages(source.conversations.get('C1')!))
    positions.push(...day.map(message => message.position / 1e6))
  expect(positions).toEqual([1, 2, 4.02, 4.1])
  expect(losses.filter(what => what.startsWith('dropped'))).toHaveLength(3)
})

it('reads names with backslashes, and files of days that a tool has renamed', async () => {
  const { source, losses } = await scanned(
    {
      ...valid,
      '设计/2023-11-14.json': [message('1.0')],
      '设计/2023-11-14 (1).JSON': [message('2.0')]
    },
    bytes => Buffer.from(bytes.toString('latin1').replaceAll('/2023', '\\2023'), 'latin1')
  )
  expect(source.conversations.get('C1')!.count).toBe(2)
  expect(losses).toEqual([])
})

it('credits each name under which an integration has posted', async () => {
  const app = { id: 'U2', name: 'app', is_bot: true, profile: { bot_id: 'B2' } }
  const senders = {
    Ada: { bot_id: 'B1', username: 'Ada', bot_profile: { name: 'Bridge' } },
    Ben: { bot_id: 'B1', username: 'Ben' },
    Bridge: { bot_id: 'B1', bot_profile: { name: 'Bridge' } },
    Cat: { username: 'Cat' },
    Dan: { user: 'U2', bot_id: 'B2', username: 'Dan' },
    app: { bot_id: 'B2' },
    ann: { user: 'U1', bot_id: 'B2', username: 'app' }
  }
  const { source } = await scanned({
    ...valid,
    'users.json': [...valid['users.json'], app],
    '设计/2020-01-01.json': Object.values(senders).map((sender, i) => ({
      ts: `${i + 1}`,
      ...sender
    }))
  })
  const names: string[] = []
  for await (const day of source.messages(source.conversations.get('C1')!))
    names.push(...day.map(({ sender }) => source.users.get(sender)!.name))
  expect(names).toEqual(Object.keys(senders))
})

it('refuses a file that is not UTF-8, and keeps the digits of long numbers', async () => {
  const withUsers = (json: string) =>
    scanned({ ...valid, 'users.json': Buffer.from(json, 'latin1') })
  await expect(withUsers('[{"id": "U1", "name": "Jürgen"}]')).rejects.toThrow('is not UTF-8')
  const { source } = await withUsers('[{"id": "U1", "name": 1234567890123456789}]')
  expect(await source.zip.readList('users.json')).toMatchObject([{ name: '1234567890123456789' }])
})

// The layout is the one that the `grid-transform` command of github.com/mattermost/mmetl reads.
it('reads every workspace of an Enterprise Grid export, and opens none to the others', async () => {
  const workspace = (name: string, id: string) => ({
    [`teams/${name}/users.json`]: [{ id: `U${name}`, name }],
    [`teams/${name}/channels.json`]: [
      { id, name: 'general' },
      { id: 'C0', name: 'all', members: [`U${name}`] }
    ],
    [`teams/${name}/general/2020-01-01.json`]: [message('1.0'), message('2.0')]
  })
  const { source, losses } = await scanned({
    'org_users.json': valid['users.json'],
    'channels.json': [{ id: 'C0', name: 'all', members: ['U1'] }],
    'all/2020-01-01.json': [message('1.0')],
    ...workspace('acme', 'C1'),
    ...workspace('labs', 'C2')
  })
  expect(losses).toEqual([])
  expect([...source.users.keys()]).toEqual(['U1', 'Uacme', 'Ulabs'])
  expect([...source.conversations.values()]).toMatchObject([
    { name: 'all', count: 1, kind: 'private channel', members: { size: 3 } },
    { name: 'general', count: 2, kind: 'private channel' },
    { name: 'labs-general', count: 2, kind: 'private channel' }
  ])
})

it('counts canvases and their comments, which are not history that was dropped', async () => {
  const { losses } = await scanned({
    ...valid,
    'notes.txt': '',
    'canvases.json': Buffer.from('\ufeff[{"id": "F1"}, {"id": "F2"}]'),
    'FC:F1:Plan/2020-01-01.json': [message('1.0')]
  })
  expect(losses).toEqual([
    'other parts of the archive',
    ...Array(2).fill('canvases, which are not imported'),
    'comments on canvases, which are not imported'
  ])
})

it.each([
  ['https://files.slack.com', true, true],
  ['https://acme.enterprise.slack.com', true, true],
  ['https://slack-files.com', true, false],
  ['http://files.slack.com', false, false],
  ['https://files.slack.com:8443', false, false],
  ['https://files.slack.com.example.org', false, false],
  ['https://notslack.com', false, false]
])('%s: downloads %s, gets the token %s', (origin, downloads, getsToken) => {
  expect([slackOrigins.files, slackOrigins.token].map(one => one.test(origin))).toEqual([
    downloads,
    getsToken
  ])
})

it('the files of forwarded messages belong to the message, each once', () => {
  const [own, shared, nested] = ['F1', 'F2', 'F3'].map(id => ({ id }))
  const forward = {
    is_share: true,
    files: [shared],
    message_blocks: [{ message: { files: [shared, nested] } }]
  }
  expect(slackFilesOf({ files: [own], attachments: [forward, null] })).toEqual([
    own,
    shared,
    nested
  ])
})
