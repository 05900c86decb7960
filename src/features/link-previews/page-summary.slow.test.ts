import { brotliCompressSync, constants, deflateSync, gzipSync } from 'node:zlib'
import { describe, expect, it } from 'vitest'
import { answerSummary, pageSummary } from './page-summary.ts'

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
    'is decompressed up to a limit, even if it is cut: %s',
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
