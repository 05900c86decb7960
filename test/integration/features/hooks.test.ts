import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { text } from 'node:stream/consumers'
import { noMetrics, silentLog } from '@ringset/base'
import { SettingsOperator } from '@ringset/operations/operators'
import { type Content, decodeBody, encodeBody, messageTypes } from '@ringset/protocol/content'
import { Files } from '@ringset/sdk/internal/client'
import { HookService } from '@ringset/services/adapters'
import { Webhook } from 'standardwebhooks'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { hook as hookSchema } from '../../../src/control/config/schema/hook-schema.ts'
import { Directory } from '../../../src/sdk/client/directory/directory.ts'
import type { HookRequest } from '../../../src/services/adapters/hooks/hook-format.ts'
import { startApiCluster } from '../../support/api-cluster.ts'
import { CommandLine } from '../../support/command-line.ts'
import { singleConsoleConfig } from '../../support/console.ts'
import { eventually } from '../../support/eventually.ts'
import type { TestCluster } from '../../support/test-cluster.ts'

const folder = mkdtempSync(join(tmpdir(), 'ringset-hooks-'))
afterAll(() => rmSync(folder, { recursive: true }))

describe('a hook by HTTP', () => {
  const secret = `whsec_${randomBytes(32).toString('base64')}`
  const seen: HookRequest[] = []
  let decide: (request: HookRequest) => unknown
  let test: TestCluster
  let entry: string
  const server = createServer(async (request, response) => {
    const headers = request.headers as Record<string, string>
    const { data } = new Webhook(secret).verify(await text(request), headers) as {
      data: HookRequest
    }
    seen.push(data)
    const verdict = await decide(data)
    response.end(verdict instanceof Buffer ? verdict : JSON.stringify(verdict))
  })
  const answer = (value: unknown): void => {
    seen.length = 0
    decide = () => value
  }
  const user = async (uid: string) => {
    const client = test.client(uid)
    await client.connect()
    return client
  }
  const textsOf = async (uid: string, to: string) =>
    (await test.logicClient().history(uid, { to }, 1, 100)).messages.map(message => message.text)

  beforeAll(async () => {
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`
    const secretFile = join(folder, 'secret')
    writeFileSync(secretFile, `${secret}\n`)
    const files = { reserveBytes: 0 }
    ;({ test, entry } = await startApiCluster({
      hook: { url, secretFile, timeoutMs: 1_500 },
      files
    }))
  })
  afterAll(async () => {
    await test?.close()
    server.close().closeAllConnections()
  })

  it('refuses a message with a reason, and the next one follows', async () => {
    const ann = await user('ann')
    decide = ({ text }) =>
      text === 'bad' ? { action: 'refuse', reason: 'No.' } : { action: 'allow' }
    const bad = ann.send({ to: 'bob' }, 'bad')
    const good = ann.send({ to: 'bob' }, 'good')
    await expect(bad).rejects.toMatchObject({ code: 'MESSAGE_REFUSED', message: 'No.' })
    expect(await good).not.toHaveProperty('rewritten')
    expect(seen).toContainEqual(expect.objectContaining({ from: 'ann', to: 'bob', text: 'bad' }))
    expect(await textsOf('bob', 'ann')).toEqual(['good'])
  })

  it('shows a rewrite to the sender, and is not asked about a stored message', async () => {
    const cy = await user('cy')
    const send = (body: string, key: string) => cy.send({ to: 'di' }, body, { key })
    answer({ action: 'allow' })
    await send('plain', 'k0')
    answer({ action: 'rewrite', text: '***' })
    const first = await send('bad', 'k1')
    expect(first.rewritten).toEqual({ text: '***' })
    answer({ action: 'refuse' })
    expect(await send('bad', 'k1')).toEqual({ ...first, duplicate: true })
    expect(await send('plain', 'k0')).toMatchObject({ msgid: 1, duplicate: true })
    await expect(send('other', 'k0')).rejects.toMatchObject({ code: 'MESSAGE_ID_REUSED' })
    expect(seen).toEqual([])
    expect(await textsOf('di', 'cy')).toEqual(['plain', '***'])
  })

  it('refuses a message whose rewrite would be changed', async () => {
    const una = await user('una')
    for (const rewrite of ['"text": "Grüße"', '"content": {"text": "", "fields": {"a": 1e-400}}']) {
      answer(Buffer.from(`{"action": "rewrite", ${rewrite}}`, 'latin1'))
      await expect(una.send({ to: 'di' }, 'a')).rejects.toMatchObject({ code: 'HOOK_FAILED' })
    }
    answer(Buffer.from('{"action": "refuse", "reason": "Grüße"}', 'latin1'))
    await expect(una.send({ to: 'di' }, 'a')).rejects.toMatchObject({ code: 'MESSAGE_REFUSED' })
  })

  it('reports the result of an attempt that was stored while the hook decided', async () => {
    for (const [key, verdict] of Object.entries({ a: 'refuse', b: 'rewrite' })) {
      decide = async () => {
        await test.logicClient().append({ uid: 'ed', to: 'fay', body: 'same', key })
        return { action: verdict, text: 'other' }
      }
      const sent = await (await user('ed')).send({ to: 'fay' }, 'same', { key })
      expect([sent.duplicate, sent.rewritten]).toEqual([true, undefined])
    }
    expect(await textsOf('fay', 'ed')).toEqual(['same', 'same'])
  })

  it('sees edits, structured content, reactions and rooms, but no forbidden message', async () => {
    const gil = await user('gil')
    const backend = test.logicClient()
    await backend.group('team').create({ members: ['gil', 'hal'] })
    await backend.configureRoom('live', { keep: 1, ban: ['ivy'] })
    answer({ action: 'rewrite', text: '***' })
    const team = { group: 'team' }
    const { msgid, rewritten } = await gil.send(team, { text: 'bad', mentions: ['hal'] })
    expect(rewritten).toEqual({ text: '***', mentions: ['hal'] })
    await gil.edit(team, msgid, 'worse')
    await expect(gil.react(team, msgid, 'word')).rejects.toMatchObject({ code: 'MESSAGE_REFUSED' })
    await gil.room('live').send('bad')
    expect(new Set(seen.map(({ kind }) => kind))).toEqual(
      new Set(['message', 'edit', 'reaction', 'room'])
    )
    expect((await backend.history('hal', team, 1, 9)).messages[0]!.text).toBe('***')
    expect((await backend.roomInfo('live')).messages[0]!.text).toBe('***')

    answer({ action: 'allow' })
    const ivy = await user('ivy')
    await ivy.block('gil')
    await expect(ivy.send(team, 'x')).rejects.toMatchObject({ code: 'NOT_MEMBER' })
    await expect(ivy.send({ to: 'gil' }, 'x')).rejects.toMatchObject({ code: 'USER_BLOCKED' })
    await expect(ivy.room('live').send('x')).rejects.toMatchObject({ code: 'ROOM_BANNED' })
    const edit = (await user('hal')).edit(team, msgid, 'x')
    await expect(edit).rejects.toMatchObject({ code: 'NOT_AUTHOR' })
    expect(seen).toEqual([])
  })

  it('sees titles, profiles and file names in the form of messages', async () => {
    const lu = test.client('lu', { entry })
    await lu.connect()
    decide = ({ kind, session, text }) => {
      if (kind !== 'message' || !session || text === 'bad')
        return { action: 'refuse', reason: 'No.' }
      return { action: 'rewrite', text: text.replace('darn', 'd') }
    }
    const refused = (call: Promise<unknown>) =>
      expect(call).rejects.toMatchObject({ code: 'MESSAGE_REFUSED' })
    const group = lu.group('club')
    const directory = new Directory(lu)
    const files = new Files(lu)
    await refused(group.create({ title: 'bad' }))
    await group.create({ title: 'darn club', description: 'darn', members: ['mo'] })
    await refused(group.update({ description: 'bad' }))
    expect(await group.info()).toMatchObject({ title: 'd club', description: 'd' })
    const byMember = (await user('mo')).group('club').update({ title: 'bad' })
    await expect(byMember).rejects.toMatchObject({ code: 'NOT_ADMIN' })

    for (const change of [{ name: 'b\u200bad' }, { status: 'bad' }, { handle: 'darn' }]) {
      await refused(directory.update(change))
    }
    expect(await directory.update({ name: 'darn Lu' })).toMatchObject({ name: 'd Lu' })

    await refused(files.upload({ to: 'mo' }, new File(['x'], 'bad')))
    const file = await files.upload({ to: 'mo' }, new File(['x'], 'good'))
    const send = (name: string) =>
      lu.send({ to: 'mo' }, { text: 'darn', files: [{ ...file, name }] })
    await refused(send('bad'))
    expect((await send('darn.txt')).rewritten).toMatchObject({
      text: 'd',
      files: [{ name: 'd.txt' }]
    })
    expect(new Set(seen.flatMap(({ field }) => field ?? [])).size).toBe(6)
  })

  it('follows its policy for failures, and keeps the order within its concurrency', async () => {
    const jo = await user('jo')
    answer(new Promise(() => {}))
    await expect(jo.send({ to: 'kim' }, 'x')).rejects.toMatchObject({ code: 'HOOK_FAILED' })
    const settings = { 'hook.onFailure': 'allow', 'hook.concurrency': 16 }
    await new SettingsOperator(test.cluster.control).set(settings)
    let open = 0
    let most = 0
    decide = async ({ text }) => {
      most = Math.max(most, ++open)
      for (let i = 0; i < 9 - Number(text); i++) await test.status()
      open--
      return 'nonsense'
    }
    const texts = [...'12345678']
    await Promise.all(texts.map(text => jo.send({ to: 'kim' }, text)))
    expect(await textsOf('kim', 'jo')).toEqual(texts)
    expect(most).toBeLessThanOrEqual(4)
  })
})

describe('a hook as a module', () => {
  const start = (module: string) =>
    HookService.start(hookSchema.parse({ module }), silentLog, noMetrics)
  const ask = (service: HookService, body: string, type = 0) => {
    const sender = { uid: 'a', deviceId: 'd', clientMsgId: 1, target: 0, type }
    return service.ask({ kind: 'message', place: 'p2p/a/b', ...sender, body: Buffer.from(body) })
  }

  it('filters words with the example', async () => {
    const service = await start(resolve('docs/examples/word-filter.mjs'))
    expect(await ask(service, 'check the heckler')).toBe('allow')
    const masked = { body: Buffer.from('****, 你是**') }
    expect(await ask(service, 'Ｄa\u200brn, 你是笨蛋')).toMatchObject(masked)
    const marks = '\u0344\uff9e'.repeat(8_192) + '\u0f73'.repeat(8_192)
    const cut = `**** ${marks.slice(0, 30).normalize('NFKC')}`
    expect(await ask(service, `darn ${marks}`)).toMatchObject({ body: Buffer.from(cut) })
    expect(await ask(service, 'FREE  crypto')).toMatchObject({ code: 'MESSAGE_REFUSED' })
    expect(await ask(service, '\0\x01', messageTypes.bytes)).toBe('allow')
    for (const text of ['darn', 'free crypto']) {
      expect(await ask(service, text, messageTypes.bytes)).toMatchObject({
        code: 'MESSAGE_REFUSED'
      })
    }
    await service.close()
  })

  it('filters all texts that readers see beside that of a message', async () => {
    const service = await start(resolve('docs/examples/word-filter.mjs'))
    const sent = async (parts: Partial<Content>, kind: 'message' | 'edit' | 'room' = 'message') => {
      const sender = { uid: 'a', deviceId: 'd', clientMsgId: 1, target: 0 }
      const encoded = encodeBody({ text: 'see', ...parts }, 'body')
      const verdict = await service.ask({ kind, place: 'p2p/a/b', ...sender, ...encoded })
      return typeof verdict === 'object' && 'body' in verdict
        ? decodeBody(verdict).content
        : verdict
    }
    const preview = { url: 'https://example.com/', title: 'A page', description: '' }
    expect(await sent({ preview, customType: 'poll' })).toBe('allow')
    for (const kind of ['message', 'edit', 'room'] as const) {
      const bad = { ...preview, title: 'darn it', description: 'heck' }
      expect(await sent({ preview: bad, forwarded: { from: 'darn', atMs: 1 } }, kind)).toEqual({
        text: 'see',
        forwarded: { from: '****', atMs: 1 },
        preview: { ...preview, title: '**** it', description: '****' }
      })
    }
    const link = { ...preview, url: 'https://darn.example/' }
    expect(await sent({ preview: link })).toEqual({ text: 'see' })
    for (const parts of [
      { customType: 'darn' },
      { preview: { ...preview, title: 'free crypto' } }
    ]) {
      expect(await sent(parts)).toMatchObject({ code: 'MESSAGE_REFUSED' })
    }
    await service.close()
  })

  it('replaces a thread that blocks or ends, and refuses a module that does not load', async () => {
    const path = join(folder, 'hook.mjs')
    const code = `while (text === 'loop'); if (text === 'exit') process.exit()`
    writeFileSync(
      path,
      `export const beforeSend = ({ text }) => { ${code}; return { action: 'allow' } }`
    )
    const service = await start(path)
    for (const body of ['loop', 'exit']) {
      expect(await ask(service, body)).toMatchObject({ code: 'HOOK_FAILED' })
      const works = async () => (await ask(service, 'hi')) === 'allow' || undefined
      await eventually('the hook works again', 20_000, works)
    }
    await service.close()
    await expect(start(join(folder, 'none.mjs'))).rejects.toMatchObject({ code: 'CONFIG_INVALID' })
  })
})

it('a node whose hook module is missing exits', async () => {
  const { config } = await singleConsoleConfig()
  const hook = { module: join(folder, 'missing.mjs') }
  writeFileSync(join(folder, 'c.yaml'), JSON.stringify({ ...config, hook }))
  const cli = new CommandLine(folder, join(folder, 'data'))
  const { code, stderr } = await cli.run('node', 'run', config.nodes[0]!.id, '-c', 'c.yaml')
  expect(code).toBeGreaterThan(0)
  expect(stderr).toContain('missing.mjs')
})
