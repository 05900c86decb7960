import { describe, expect, it } from 'vitest'
import { endsInCodeBlock } from './code-blocks.ts'
import { completionAt, groupNameAt, namesIn, shortcodeAt } from './completion.ts'
import {
  type Block,
  foldedText,
  isLong,
  isOnlyEmoji,
  mayHaveBlocks,
  mentionsIn,
  parseMarkdown,
  plainText,
  previewableLinks,
  type Span
} from './markdown.ts'
import { parseBlocks } from './markdown-blocks.ts'

function short(spans: readonly Span[]): string {
  const texts = spans.map(span => {
    if (typeof span === 'string') return span
    if (span.kind === 'link') return `link{${span.host ? `${span.text} ` : ''}${span.href}}`
    return `${span.kind}{${'spans' in span ? short(span.spans) : span.text}}`
  })
  return texts.join('')
}

function shortBlock(block: Block): string {
  const all = (blocks: readonly Block[]) => blocks.map(shortBlock).join(' ')
  switch (block.kind) {
    case 'code':
      return `${block.language ?? 'pre'}{${block.text}}`
    case 'list':
      return `${block.items[0]!.number ?? '-'}{${block.items.map(item => all(item.blocks)).join('|')}}`
    case 'quote':
      return `quote{${all(block.blocks)}}`
    case 'table':
      return `table{${block.rows.map(row => row.map(short).join()).join('|')}}`
    case 'heading':
      return `h${block.level}{${short(block.spans)}}`
    default:
      return block.kind === 'rule' ? 'rule' : short(block.spans)
  }
}

/** Also checks that the page loads the library whenever that changes the result. */
function parsed(text: string, groups?: string[]): string[] {
  const blocks = parseBlocks(text, [], groups).map(shortBlock)
  if (!mayHaveBlocks(text)) expect(parseMarkdown(text, [], groups).map(shortBlock)).toEqual(blocks)
  return blocks
}

const links = (text: string) => [...parsed(text)[0]!.matchAll(/link{(.*?)}/g)].map(([, a]) => a)

describe('Markdown', () => {
  it('offers no preview for a link in code or in angle brackets', () => {
    const text =
      '<https://a.org/x?to=https://b.org> `https://c.org` *www.d.org/a* [e](https://E.org)'
    expect(previewableLinks(text).map(({ address }) => address)).toEqual([
      'www.d.org/a',
      'https://E.org'
    ])
    expect(links('<https://a.org/x>')).toEqual(['https://a.org/x'])
  })

  it.each([
    ['see https://example.org/a?b=c#d.', ['https://example.org/a?b=c#d']],
    ['(https://en.example.org/wiki/Ring_(set))', ['https://en.example.org/wiki/Ring_(set)']],
    [
      'www.example.org, and http://localhost:8080!',
      ['https://www.example.org/', 'http://localhost:8080/']
    ],
    ['javascript:alert(1) data:text/html,x //x', []],
    ['https:// www. www.!', []],
    ['https://example.com/a，然后告诉我', ['https://example.com/a']],
    [
      '看https://example.com。再看（www.example.org/b）',
      ['https://example.com/', 'https://www.example.org/b']
    ],
    ['https://example.org/中文', ['https://example.org/%E4%B8%AD%E6%96%87']],
    // The rest would be shown from right to left, as the name of another site.
    ['https://b.example/\u202egro.elpmaxe', ['https://b.example/']]
  ])('has the links of %s', (text, expected) => {
    expect(links(text)).toEqual(expected)
  })

  it.each([
    ['**a *b* c** ~~d~~ _e_ ***f***', ['strong{a em{b} c} s{d} em{e} em{strong{f}}']],
    ['`**a** https://b.c` and ``a`b``', ['code{**a** https://b.c} and code{a`b}']],
    ['**https://b.c/a_b_c**', ['strong{link{https://b.c/a_b_c}}']],
    ['[map](https://b.c/x) [a](javascript:b)', ['link{map https://b.c/x} [a](javascript:b)']],
    ['\\*a\\* 这是*重点*吗', ['\\*a\\* 这是em{重点}吗']],
    ['a\n```js\n  *b*\n\n> c\n```\n\nd', ['a', 'js{  *b*\n\n> c}', 'd']],
    ['¯\\_(ツ)_/¯ _a_', ['¯\\_(ツ)_/¯ em{a}']],
    ['```cd staging\nrm -rf data```\nok', ['pre{cd staging\nrm -rf data}', 'ok']],
    ['1. a\n2. b\n7. c', ['1{a|b|c}']],
    ['```\nnot closed', ['pre{not closed}']],
    ['> a\n> b\n- c\n- *d*\n3. e\n4. f', ['quote{a\nb}', '-{c|em{d}}', '3{e|f}']],
    ['```Bash\nls\n```', ['Bash{ls}']],
    ['```python run.py\nls\n```', ['pre{python run.py\nls}']],
    ['```bash\n```', ['pre{bash}']],
    ['try: ```sh\nls\n```\nok', ['try: ', 'sh{ls}', 'ok']],
    ['1. a\n   ```sh\n   ls\n     x\n   ```\n2. b\n   - c\n   - d', ['1{a sh{ls\n  x}|b -{c|d}}']],
    ['> a\nyes\n- b\n- c\nthanks', ['quote{a}', 'yes', '-{b|c}', 'thanks']],
    ['## A *b*\n- c\n---\n# D', ['h2{A em{b}}', '-{c}', 'rule', 'h1{D}']],
    ['x\n| a | b |\n|---|--:|\n| `c` | d\\|e |\ny', ['x', 'table{a,b|code{c},d|e}', 'y']],
    ['https://p\u0430ypal.com/x', ['link{https://p\u0430ypal.com/x https://xn--pypal-4ve.com/x}']],
    ['HTTPS://B.c:8080/\u0430', ['link{https://b.c:8080/%D0%B0}']],
    ['![a](https://b.c/x.png)', ['!link{a https://b.c/x.png}']]
  ])('formats %j', (text, expected) => {
    expect(parsed(text)).toEqual(expected)
  })

  it.each(['2*3*4 a_b_c', '* ', '**a `b', '<b>a</b> # b', '    a\n\n\tb', '>_< -1', 'a * b * c'])(
    'leaves %j as it is',
    text => expect(parsed(text)).toEqual([text])
  )

  it.each([
    '24. Dezember\n31. Dezember',
    '01. a\n02. b',
    'C:\\temp\\*.log and \\\\server\\_old\\[a]',
    '__init__.py _old_.txt',
    'src/**/*.ts lib/**/* *.*',
    '2**3 + 4**5 = (a)*b*(c)',
    'don`t, it`s',
    '-_- ^_^ >_<',
    'é*é*é',
    '- 5 °C',
    '> 50 people',
    '```ls',
    '# of users',
    '#1 and C#',
    '+ a\n+ b',
    '1) a\n2) b',
    '&amp; &#65;'
  ])('changes no character of %j', text => {
    expect([parsed(text), plainText(text)]).toEqual([[text], text.replace('\n', ' ')])
  })

  it.each(['a|b\n-|-\nc|d|lost', `${'> '.repeat(30)}deep`])('loses no word of %j', text => {
    expect(parsed(text)).toEqual([text])
  })

  it('links the known groups, outside code', () => {
    const text = '#Design, #designer a#design `#design` #Team trip'
    expect(parsed(text, ['design', 'Team trip'])).toEqual([
      'group{#Design}, #designer a#design code{#design} group{#Team trip}'
    ])
  })

  it('knows where the user types code, an emoji or a group', () => {
    expect(['```sh', 'a ```\nb', '```\na\n```', '`a'].map(endsInCodeBlock)).toEqual([
      true,
      true,
      false,
      false
    ])
    const typed = (at: typeof shortcodeAt, texts: string[]) =>
      texts.map(text => at(text, text.length)?.typed ?? '')
    expect(typed(shortcodeAt, ['hi :ta', ':+1', ':D', 'at 10:30', 'a:bc', '`a :bc'])).toEqual([
      'ta',
      '+1',
      '',
      '',
      '',
      ''
    ])
    expect(typed(groupNameAt, ['in #de', 'C#x', '# a', '#12', '```\n#inc'])).toEqual([
      'de',
      '',
      '',
      '',
      ''
    ])
  })

  it.each([
    '> ',
    '- ',
    '- a\n',
    '> a\n>> b\n',
    '|a',
    '-|',
    'a|b\n-|-\n',
    '# A ',
    '# A #',
    ' ',
    'a ```x\n',
    '1. a\n\n'
  ])('has few elements and takes little time for the longest text of %j', repeated => {
    const text = `# A${repeated.repeat(200)}\n${repeated.repeat(60_000 / repeated.length)}x`
    const before = process.cpuUsage()
    mayHaveBlocks(text)
    expect(JSON.stringify(parseBlocks(text)).split(/"kind"|\],\[/).length).toBeLessThan(4_000)
    expect(process.cpuUsage(before).user / 1_000).toBeLessThan(500)
  })

  it('does not take the beginning of a longer handle', () => {
    expect(mentionsIn('@john.doe @john_d @john-d @johné @john@x.org', ['john'])).toEqual([])
    expect(mentionsIn('ask @john. Now', ['john'])).toEqual(['john'])
  })

  it('finds a name in any case, and prefers the exact one', () => {
    expect(mentionsIn('@Bob, @Ann', ['bob', 'ann', 'Ann'])).toEqual(['bob', 'Ann'])
  })

  it('finds whole names after @, outside code', () => {
    const text = '@Ann Lee, @bobby `@bob` a@cat @李雷你好'
    expect(mentionsIn(text, ['Ann', 'Ann Lee', 'bob', 'cat', '李雷'])).toEqual(['Ann Lee', '李雷'])
    expect(completionAt('```\nnpm i @b', 12)).toBeUndefined()
    expect(['hi @An', 'a@b', '@ '].map(one => completionAt(one, one.length))).toEqual([
      { start: 3, typed: 'An' },
      undefined,
      undefined
    ])
  })

  it('has a preview without signs', () => {
    expect(plainText('**a**\n- b\n- ~~c~~\n```\nd\n```')).toBe('a • b • ~c~ d')
  })

  it.each([
    ['http://a/', ')'],
    ['http://a/', '.'],
    ['http://a/', '(['],
    ['', 'http://a/('],
    ['', 'http://a.b '],
    ['', `http://${'xn--a.'.repeat(10)}_ `],
    ['👍', ' '],
    ['', 'a*_'],
    ['', '*a **b _c '],
    ['', '[a](http://'],
    ['', '- a\n> b\n'],
    ['', '- a\n'],
    ['```', ' `']
  ])('takes little time for %s and a megabyte of %j', (start, repeated) => {
    const text = `${start}${repeated.repeat(2 ** 20 / repeated.length)}x`
    const before = process.cpuUsage()
    expect(JSON.stringify(parseMarkdown(text)).split(/"kind"|\],\[/).length).toBeLessThan(2_100)
    expect(isOnlyEmoji(text)).toBe(false)
    expect(process.cpuUsage(before).user / 1_000).toBeLessThan(500)
  })

  it('is cut when it is folded, but a link keeps its address', () => {
    const text = `${'x'.repeat(1_989)} https://example.org/a and more`
    expect(foldedText(text).slice(1_990)).toBe('https://example.org/a')
  })
})

it('a long text has many lines or characters', () => {
  expect(['x'.repeat(2_000), 'x\n'.repeat(20)].map(isLong)).toEqual([false, false])
  expect(['x'.repeat(2_001), 'x\n'.repeat(21)].map(isLong)).toEqual([true, true])
})

describe('a text of emoji only', () => {
  it.each(['👍', '👩‍👩‍👧 🎉', '🇨🇭🇨🇭🇨🇭', '❤️'])('is %s', text => {
    expect(isOnlyEmoji(text)).toBe(true)
  })
  it.each(['', ' ', '1', '#', '👍👍👍👍', 'ok 👍'])('is not %j', text => {
    expect(isOnlyEmoji(text)).toBe(false)
  })
})

describe('a list of names', () => {
  it('may have names that are written as mentions', () => {
    expect(namesIn('bob, @dora，bob, @')).toEqual(['bob', '@dora'])
  })
})
