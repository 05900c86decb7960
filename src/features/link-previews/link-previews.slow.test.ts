import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { noMetrics } from '@ringset/base'
import { ParserThread, parserProgram } from '@ringset/services/parsing'
import { EntryHarness } from '@ringset/test/support/entry-harness.ts'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { PageFetcher } from './page-fetcher.ts'
import type { PageParser } from './parsers.ts'
import { addPreviewRoutes } from './routes.ts'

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
const parser: PageParser = new ParserThread(parserProgram('link-previews'), {
  nowMs: () => performance.now(),
  metrics: noMetrics
})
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

beforeAll(async () => {
  await once(site.listen(0, '127.0.0.1'), 'listening')
  origin = `http://127.0.0.1:${(site.address() as AddressInfo).port}`
  entry.services = [addPreviewRoutes]
  await entry.start({})
})
afterAll(async () => {
  await entry.close()
  await parser.close()
  site.close()
})

it('fetches no page from a private address', async () => {
  expect(await fetcherWith([]).previewOf(ann, origin)).toBeUndefined()
  const fetcher = fetcherWith(['127.0.0.1'])
  const found = { url: origin, title: 'Tom & Jerry', description: 'Cats' }
  expect(await fetcher.previewOf(ann, origin)).toEqual(found)
  expect(await fetcher.previewOf(ann, `${origin}/gbk`)).toMatchObject({ title: '你好' })
  for (const url of [`${origin}/moved`, 'file:///etc/passwd', '?'])
    expect(await fetcher.previewOf(ann, url)).toBeUndefined()
  expect(await fetcher.previewOf({ uid: 'kim', isGuest: true }, origin)).toBeUndefined()
  expect(requests).toEqual(['/', '/gbk', '/moved'])
})
