import { describe, expect, it } from 'vitest'
import { slackPostText } from './slack-post.ts'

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
