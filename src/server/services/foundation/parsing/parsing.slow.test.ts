import { join } from 'node:path'
import { setFlagsFromString } from 'node:v8'
import { brotliCompressSync, constants, deflateSync, gzipSync } from 'node:zlib'
import { noMetrics } from '@ringset/core/base/ports.ts'
import type { faultyParsers } from '@ringset/test/support/faulty-parsers.ts'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { answerSummary, pageSummary } from './page-summary.ts'
import { ParserThread, parsingLimits } from './parser-thread.ts'
import { slackPostText } from './slack-post.ts'

describe('the thread', () => {
  const none = Buffer.alloc(0)
  function threadWith(limits: Partial<typeof parsingLimits>) {
    const thread = new ParserThread<typeof faultyParsers>(
      { nowMs: () => performance.now(), metrics: noMetrics },
      { ...parsingLimits, timeoutMs: 600_000, busyPercent: 100, ...limits },
      join(import.meta.dirname, '../../../../../test/support/faulty-parsers.ts')
    )
    onTestFinished(() => thread.close())
    return thread
  }

  it('is replaced when it runs out of memory, but not after an error', async () => {
    const thread = threadWith({})
    const first = await thread.parse('ann', 'thread', none)
    await expect(thread.parse('eve', 'fail', none)).rejects.toMatchObject({ code: 'BAD_REQUEST' })
    expect(await thread.parse('ann', 'thread', none)).toBe(first)
    const hostile = thread.parse('eve', 'allocate', none)
    const next = thread.parse('ann', 'thread', none)
    await expect(hostile).rejects.toThrow('too much time or memory')
    expect(await next).not.toBe(first)
  })

  it('ends a job at its deadline, and all jobs when it is closed', async () => {
    const thread = threadWith({ timeoutMs: 50 })
    await expect(thread.parse('eve', 'loop', none)).rejects.toThrow('too much time or memory')
    const jobs = Promise.allSettled([1, 2].map(() => thread.parse('eve', 'loop', none)))
    await thread.close()
    expect(await jobs).toMatchObject(Array(2).fill({ reason: { code: 'OVERLOADED' } }))
  })

  it('charges the pause after a long job to its user', async () => {
    // The pause for this job would last more than an hour.
    const thread = threadWith({ timeoutMs: 1_000, busyPercent: 0.01, pauseMs: 1 })
    const users = ['eve', 'eve', 'ann'] as const
    const jobs = users.map(uid => thread.parse(uid, uid === 'eve' ? 'loop' : 'thread', none))
    expect(await Promise.allSettled(jobs)).toMatchObject([
      { reason: { code: 'BAD_REQUEST' } },
      { reason: { code: 'RATE_LIMITED' } },
      { status: 'fulfilled' }
    ])
  })

  it('keeps its limit of memory if the process has a larger one', async () => {
    vi.stubEnv('NODE_OPTIONS', '--max-old-space-size=4096')
    onTestFinished(() => void vi.unstubAllEnvs())
    setFlagsFromString('--max-old-space-size=4096')
    expect(await threadWith({}).parse('ann', 'heapMiB', none)).toBeLessThan(1_000)
  })

  it("bounds the queue, and serves others before one user's backlog", async () => {
    const thread = threadWith({ queueBytes: 4_000_000 })
    const ended: string[] = []
    const submit = (uid: string, sizeBytes: number) =>
      thread.parse(uid, 'thread', Buffer.alloc(sizeBytes)).then(
        () => ended.push(uid),
        error => ended.push(error.code)
      )
    await Promise.all([
      ...Array.from({ length: 10 }, () => submit('eve', 100_000)),
      submit('ann', 9)
    ])
    expect(ended.slice(0, 4)).toEqual(['RATE_LIMITED', 'RATE_LIMITED', 'eve', 'ann'])
  })

  it('ends when it is idle', async () => {
    const thread = threadWith({ idleMs: 0 })
    const first = await thread.parse('ann', 'thread', none)
    await expect.poll(() => thread.parse('ann', 'thread', none)).not.toBe(first)
  })
})

describe('a page', () => {
  const price = '<title>It\x92s 5 \x80</title>'
  const hello = '<title>\xc4\xe3\xba\xc3</title>'
  const utf8 = Buffer.from('<title>你好</title>').toString('latin1')
  const utf16 = Buffer.from('\ufeff<title>你好</title>', 'utf16le').toString('latin1')

  it.for([
    ['windows-1252', price, '; charset=windows-1252', 'It’s 5 €'],
    ['its other name', price, '; charset="ISO-8859-1"', 'It’s 5 €'],
    ['no declaration', price, '', 'It’s 5 €'],
    ['UTF-8 that is cut', `${utf8}\xe4\xbd`, '', '你好'],
    ['a late declaration', `${hello}<!--${' '.repeat(2_000)}--><meta charset=gb2312>`, '', '你好'],
    [
      'a pragma',
      `<meta content="text/html;charset=gbk" http-equiv=Content-Type>${hello}`,
      '',
      '你好'
    ],
    ['a comment', `<!-- <meta charset=gbk> -->${utf8}`, '', '你好'],
    ['the header first', `<meta charset=big5>${hello}`, ';charset=gbk', '你好'],
    ['a byte order mark first', utf16, ';charset=gbk', '你好'],
    ['unknown labels', `<meta charset=none><meta charset=gbk>${hello}`, ';charset=x', '你好'],
    ['a false UTF-16', `<meta charset=utf-16>${utf8}`, '', '你好']
  ])('is decoded as in a browser: %s', ([, page, parameters, title]) => {
    expect(pageSummary(Buffer.from(page!, 'latin1'), `text/html${parameters}`)?.title).toBe(title)
  })

  it('has its facts after any number of tags, and in its body', () => {
    const late = '<title>a &amp; b</title><META name=description content="c &lt; d">'
    const page = `<body><svg><title>no</title></svg>${'<b><mi>'.repeat(20_000)}${late}`
    const summary = { title: 'a & b', description: 'c < d' }
    expect(pageSummary(Buffer.from(page), 'text/html')).toEqual(summary)
  })

  it.for([
    ['gzip', gzipSync],
    ['deflate', deflateSync],
    [
      'br',
      (page: string) =>
        brotliCompressSync(page, { params: { [constants.BROTLI_PARAM_QUALITY]: 1 } })
    ]
  ] as const)(
    'is decompressed up to a limit, also if it is cut: %s',
    async ([coding, compress]) => {
      const body = compress(
        `<title>a</title>${' '.repeat(2 ** 21)}<meta name=description content=b>`
      )
      for (const part of [body, body.subarray(0, -8)])
        expect(await answerSummary(part, '', coding)).toEqual({ title: 'a', description: '' })
      expect(await answerSummary(Buffer.from('<title>a</title>'), '', coding)).toBeUndefined()
    }
  )
})

describe('a post', () => {
  const postOf = (payload: unknown) => slackPostText(Buffer.from(JSON.stringify(payload)), 2 ** 20)
  const textOf = async (payload: unknown) => (await postOf(payload)).text

  it.for([
    [{ text: '<!channel> <@ann>' }, ['ann'], true],
    [{ attachments: [{ text: '<!here|here>' }] }, [], true],
    [{ blocks: [{ type: 'broadcast', range: 'everyone' }] }, [], true],
    [{ text: '`<!channel>` ```<@U1234567> <!here>``` @channel <!date^1^x>' }, [], false]
  ] as const)('has the mentions outside code: %j', async ([payload, mentions, mentionsAll]) => {
    expect(await postOf(payload)).toMatchObject({ mentions, mentionsAll })
  })

  it('may be the field `payload` of a JSON body without a message of its own', async () => {
    for (const body of [
      { payload: '{"text": "hi"}' },
      { payload: { text: 'hi' } },
      { text: 'hi', payload: 'x' }
    ]) {
      expect((await slackPostText(Buffer.from(JSON.stringify(body)), 1_000)).text).toBe('hi')
    }
  })

  it('may be a field or a file of a multipart form', async () => {
    const json = JSON.stringify({ text: 'grüß a+b&payload=%41' })
    for (const payload of [json, new Blob([json])]) {
      const form = new FormData()
      form.set('channel', 'general')
      form.set('payload', payload)
      const sent = new Response(form)
      const type = sent.headers.get('content-type')!
      const body = Buffer.from(await sent.arrayBuffer())
      expect((await slackPostText(body, 1_000, type)).text).toBe('grüß a+b&payload=%41')
      for (const broken of [body.subarray(0, 100), Buffer.from(`${body}`, 'latin1')])
        await expect(slackPostText(broken, 1_000, type)).rejects.toMatchObject({
          code: 'BAD_REQUEST'
        })
    }
  })

  it('is cut before its conversion, and nested quotes do not multiply it', async () => {
    let block: object = { text: 'a\n'.repeat(80_000), type: 'text' }
    for (let i = 0; i < 6; i++) block = { type: 'rich_text_quote', elements: [block] }
    expect(await textOf({ blocks: [block] })).toBe(`${'> a\n'.repeat(20_000)}> […]`)
  })

  it('is cut after a number of values', async () => {
    const text = await textOf({ attachments: Array(20_000).fill({ text: 'a' }) })
    expect(text).toBe(`${Array(2_500).fill('a').join('\n\n')} […]`)
  })
})
