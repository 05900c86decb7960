import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { noMetrics } from '@ringset/core/base/ports.ts'
import { isQuiet } from '@ringset/core/protocol/push/quiet-hours.ts'
import { EntryHarness, get, post } from '@ringset/test/support/entry-harness.ts'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { ParserThread } from '../../foundation/parsing/parser-thread.ts'
import type { LinkPreviews } from './link-previews.ts'
import { PageFetcher } from './page-fetcher.ts'
import { personalService } from './personal.ts'

const requests: string[] = []
const pages: Record<string, string | Buffer> = {
  '/': `<title>no</title><meta property="og:title" content="Tom &amp;\n Jerry"><meta name=Description content=Cats>${'<b>'.repeat(400_000)}`,
  '/gbk': Buffer.from('<meta charset="gbk"><title>\xc4\xe3\xba\xc3</title>', 'latin1')
}
const site = createServer(({ url }, response) => {
  requests.push(url!)
  const location = origin.replace('127.0.0.1', '[::ffff:127.0.0.2]')
  response
    .writeHead(pages[url!] ? 200 : 302, { 'content-type': 'text/html', location })
    .end(pages[url!])
})
const parser = new ParserThread({ nowMs: () => performance.now(), metrics: noMetrics })
const fetcherWith = (allowedNetworks: string[]) =>
  new PageFetcher(
    {
      linkPreviews: { enabled: true, allowedNetworks },
      outbound: { allowedNetworks: ['127.0.0.0/8'], proxyResolves: false }
    },
    parser
  )
const ann = { uid: 'ann', isGuest: false }
const entry = new EntryHarness()
let origin = ''
let base = ''

beforeAll(async () => {
  await once(site.listen(0, '127.0.0.1'), 'listening')
  origin = `http://127.0.0.1:${(site.address() as AddressInfo).port}`
  let nowMs = 0
  const unused = { close() {} } as LinkPreviews
  entry.services = [personalService(unused, () => ++nowMs)]
  base = `${await entry.start({})}/v1`
})
afterAll(async () => {
  await entry.close()
  await parser.close()
  site.close()
})

it('fetches no page from a private address, and none for a draft of an old client', async () => {
  expect(await fetcherWith([]).previewOf(ann, origin)).toBeUndefined()
  expect((await post(`${base}/link-preview`, { url: origin }, entry.bearer('ann'))).body).toEqual(
    {}
  )
  const fetcher = fetcherWith(['127.0.0.1'])
  const found = { url: origin, title: 'Tom & Jerry', description: 'Cats' }
  expect(await fetcher.previewOf(ann, origin)).toEqual(found)
  expect(await fetcher.previewOf(ann, `${origin}/gbk`)).toMatchObject({ title: '你好' })
  for (const url of [`${origin}/moved`, 'file:///etc/passwd', '?'])
    expect(await fetcher.previewOf(ann, url)).toBeUndefined()
  expect(await fetcher.previewOf({ uid: 'kim', isGuest: true }, origin)).toBeUndefined()
  expect(requests).toEqual(['/', '/gbk', '/moved'])
})

it('lists the saved messages of one user, each once', async () => {
  const save = (msgid: number, isSaved: boolean) =>
    post(`${base}/saved`, { session: 'group/team', msgid, isSaved }, entry.bearer('ann'))
  for (const msgid of [5, 9, 7, 5]) await save(msgid, true)
  await save(9, false)
  expect((await get(`${base}/saved`, entry.bearer('ann'))).body).toMatchObject([
    { msgid: 7 },
    { msgid: 5 }
  ])
  expect((await get(`${base}/saved`, entry.bearer('bob'))).body).toEqual([])
})

it.each([
  ['01-10T20:59', false],
  ['01-10T21:00', true],
  ['01-10T23:30', true],
  ['01-10T06:00', false],
  ['07-10T20:00', true]
])('quiet hours follow their time zone: %s', (time, expected) => {
  expect(
    isQuiet({ from: '22:00', to: '07:00', timeZone: 'Europe/Berlin' }, Date.parse(`2026-${time}Z`))
  ).toBe(expected)
})

it.each([
  ['01-09T22:59', false],
  ['01-09T23:00', true],
  ['01-11T22:59', true],
  ['01-11T23:00', false]
])('a quiet weekend begins and ends at the local midnight: %s', (time, expected) => {
  const weekend = {
    from: '00:00',
    to: '00:00',
    timeZone: 'Europe/Berlin',
    days: ['sat', 'sun']
  } as const
  expect(isQuiet(weekend, Date.parse(`2026-${time}Z`))).toBe(expected)
})
