import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { slackEmoji } from './emoji.ts'
import { parseSlackJson } from './slack-json.ts'
import { slackMessageText } from './slack-text.ts'

const names = { emoji: await slackEmoji(), user: (id: string) => (id === 'U1' ? 'ann' : undefined) }
const textOf = (message: unknown) => slackMessageText(message, names)

it.for([
  ['*bold* _italic_ ~gone~ 2*3*4', '**bold** _italic_ ~~gone~~ 2*3*4'],
  ['`*a* :tada:` &amp;lt; 1 < 2 > 0', '`*a* :tada:` &lt; 1 < 2 > 0'],
  ['run ```rm *a*``` now', 'run\n```\nrm *a*\n```\nnow'],
  ['<@U1> <@U2|bob> <#C1|dev> <!here>', '@ann @bob #dev @here'],
  ['*<https://a.test/(x)?b&amp;c|site>*', '**[site](https://a.test/%28x%29?b&c)**'],
  ['<mailto:a@b.test|a@b.test> <javascript:x|y>', 'a@b.test y (javascript:x)'],
  ['`<tel:5551234|555-1234> <@U1> <a::b>`', '`555-1234 @ann <a::b>`'],
  ['<tel:+15551234|555-1234> <tel:112|Call> <s3://a/b|b>', '555-1234 Call (112) b (s3://a/b)'],
  [
    '<!subteam^S0AB12> <@U0AB12> <#C0AB12|> <!date^60^{date}>',
    '@unknown-group @unknown-user #unknown-channel 1970-01-01 00:01 UTC'
  ],
  ['&gt;quote\n:+1: :+1::skin-tone-3: :custom: 1:100:2', '> quote\n👍 👍🏼 :custom: 1:100:2']
])('converts %j', ([text, expected]) => {
  expect(textOf({ text })).toBe(expected)
})

it('prefers blocks to their fallback, and adds attachments', () => {
  const text = (type: string, text: string) => ({ type, text })
  const item = {
    type: 'rich_text_section',
    elements: [
      { ...text('text', 'one '), style: { bold: true } },
      { type: 'user', user_id: 'U1' }
    ]
  }
  const blocks = [
    { type: 'header', text: text('plain_text', 'Down') },
    { type: 'section', fields: [text('mrkdwn', '*Host*\ndb1')] },
    {
      type: 'actions',
      elements: [{ type: 'button', text: text('plain_text', 'Open'), url: 'https://a.test' }]
    },
    {
      type: 'rich_text',
      elements: [{ type: 'rich_text_list', style: 'ordered', elements: [item] }]
    }
  ]
  const attachments = [
    { color: 'danger', title: 'Disk', fields: [{ title: 'Free', value: 0 }] },
    { fallback: 'old' }
  ]
  expect(textOf({ text: 'fallback', blocks, attachments })).toBe(
    '**Down**\n**Host**\ndb1\n[Open](https://a.test)\n1. **one** @ann\n\n🔴 **Disk**\n**Free**: 0\n\nold'
  )
})

it.for([
  ['danger', '🔴 '],
  ['warning', '🟡 '],
  ['Good', '🟢 '],
  ['#D63232', '🔴 '],
  ['#e01e5a', '🔴 '],
  ['#ff8000', '🟠 '],
  ['#daa038', '🟡 '],
  ['36a64f', '🟢 '],
  ['#00f', '🔵 '],
  ['#800080', '🟣 '],
  ['#dddddd', ''],
  ['constructor', '']
])('shows the colour %s, even without a title', ([color, mark]) => {
  expect(textOf({ attachments: [{ color, text: 'Disk' }] })).toBe(`${mark}Disk`)
  expect(textOf({ attachments: [{ color, fallback: 'Disk' }] })).toBe(`${mark}Disk`)
})

it('puts the colour above code, and adds none to an empty attachment', () => {
  const attachments = [{ color: 'good', text: '```ok```' }, { color: 'danger' }]
  expect(textOf({ attachments })).toBe('🟢\n```\nok\n```')
})

it('accepts raw control characters in the strings of JSON', async () => {
  const json = '\ufeff{\n\t"text": "a\r\nb\t\\"\u001b\\\\",\n"next": "\n"\n}'
  expect(parseSlackJson(json)).toEqual({ text: 'a\r\nb\t"\u001b\\', next: '\n' })
  expect(() => parseSlackJson('{"text": "a\n')).toThrow()
  await fc.assert(
    fc.property(fc.json(), json => void expect(parseSlackJson(json)).toEqual(JSON.parse(json)))
  )
})

it('leaves no markup in blocks and plain texts', () => {
  const blocks = [{ type: 'usergroup', usergroup_id: 'S0AB12' }]
  const attachments = [{ title: '<tel:5551234|555-1234>' }]
  expect(textOf({ text: '<!subteam^S0AB12|@ops>', blocks, attachments })).toBe(
    '@ops\n\n**555-1234**'
  )
  expect(textOf({ text: '*<@U1>* &lt;@U1&gt;', mrkdwn: false })).toBe('*@ann* <@U1>')
})

it('accepts any JSON, also deeply nested', async () => {
  const deep = JSON.parse(`${'{"type":"context","elements":['.repeat(5_000)}${']}'.repeat(5_000)}`)
  expect(textOf({ blocks: [deep] })).toBe('')
  await fc.assert(
    fc.property(fc.jsonValue(), value =>
      textOf({ text: value, blocks: value, attachments: [value, { fields: value }] }).isWellFormed()
    )
  )
})
