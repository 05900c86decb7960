import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it, onTestFinished } from 'vitest'
import { waitUntil } from '../../../base/wait.ts'
import { LossyProxy } from './lossy-proxy.ts'
import { exitCheck, historyChecks } from './program-checks.ts'
import { ProgramProcess } from './program-process.ts'
import { UserLines } from './user-lines.ts'

const folder = mkdtempSync(join(tmpdir(), 'ringset-program-'))
afterAll(() => rmSync(folder, { recursive: true }))

describe('the line protocol', () => {
  /** m1 is from ann to bob, and m2 from bob to ann. */
  function judged(answers: readonly string[], texts = ['m1', 'm2']) {
    const lines = new UserLines(['ann', 'bob'], () => {})
    lines.take('ready send receive')
    lines.step(true)
    for (const answer of answers) lines.take(answer)
    const stored = texts.map((text, i) => ({ text, msgid: i + 1 }))
    return lines.check(new Map([['p2p/ann/bob', stored]]), '')
  }
  const right = ['sent m1 1', 'sent m2 2', 'received m1 1 bob', 'received m2 2 ann']

  it('accepts own messages and other output', () => {
    expect(judged([...right, 'received m1 1 ann', 'a log line']).ok).toBe(true)
  })

  it.each([
    ['a retry used a new idempotency key', right, ['m1', 'm2', 'm1']],
    ['no message of the conversation has the text m2', right, ['m1']],
    ['was reported with msgid 1, but has msgid 2', right, ['m2', 'm1']],
    ['was not received', right.slice(0, 3), undefined],
    ['was received 2 times', [...right, right[3]!], undefined],
    ['neither `sent` nor `failed`', right.slice(1), undefined],
    ['were repaired: TIMEOUT', ['failed m1 TIMEOUT', ...right.slice(1)], undefined],
    ['answers no `send` line', [...right, 'sent m1 1'], undefined],
    ['is not `sent ID MSGID`', [...right, 'sent m1 None'], undefined],
    ['names a message to bob', [...right, 'received m1 1 eve'], undefined],
    ['was not sent', [...right, 'received m9 1 ann'], undefined]
  ])('reports "%s"', (text, answers, texts) => {
    expect(judged(answers, texts)).toMatchObject({
      ok: false,
      examples: expect.arrayContaining([expect.stringContaining(text)])
    })
  })

  it.each([
    ['ready send recieve', 'is neither'],
    ['ready send', 'Is the output flushed?']
  ])('fails a program that prints "%s" and gets no work', (line, text) => {
    const lines = new UserLines(['ann', 'bob'], () => {})
    lines.take(line)
    expect(lines.isUsed).toBe(true)
    expect(lines.check(new Map(), '')).toMatchObject({
      ok: false,
      examples: [expect.stringContaining(text)]
    })
  })

  it('shows a rare problem among many of another kind', () => {
    const many = Array.from({ length: 20 }, (_, i) => `received m${i + 3} 1 ann`)
    expect(judged([...right, ...many, 'sent m1 None']).examples[1]).toContain('is not `sent')
  })

  it('has one `send` per user in progress, and repeats failed ones and every tenth', () => {
    const written: string[] = []
    const lines = new UserLines(['ann', 'bob'], line => written.push(line))
    lines.step(true)
    lines.take('ready send')
    lines.step(true)
    lines.take('failed m1')
    lines.step(true)
    expect(written).toEqual(['send m1 ann bob', 'send m2 bob ann', 'send m1 ann bob'])
    for (let i = 0; i < 10; i++) {
      lines.take(`sent ${written.at(-1)!.split(' ')[1]} 1`)
      lines.step(true)
    }
    expect(written.slice(-3)).toEqual(['send m10 ann bob', 'send m10 ann bob', 'send m11 ann bob'])
  })
})

describe('the history of a program', () => {
  const checked = (...firsts: unknown[]) => {
    const line = { time: 0, process: 'p', f: 'sequence.next', key: 'ids' }
    const lines = firsts.flatMap(first => [
      { ...line, type: 'invoke' },
      { ...line, type: 'ok', value: { first, count: 1 } }
    ])
    const file = join(folder, 'history.jsonl')
    writeFileSync(file, lines.map(each => `${JSON.stringify(each)}\n`).join(''))
    return historyChecks(file)[0]
  }

  it('is judged by the checks for which it has data', () => {
    expect(historyChecks(join(folder, 'none'))).toEqual([])
    expect(checked(1, 2)).toMatchObject({ ok: true, detail: '4 lines pass sequences' })
    expect(checked(1, 1)).toMatchObject({ ok: false, detail: '4 lines do not pass sequences' })
    expect(checked('x')).toMatchObject({ ok: false, detail: 'the history is invalid' })
    expect(checked()?.ok).toBe('unknown')
  })
})

describe('the process of a program', () => {
  async function ended(command: string, graceMs: number, firstFaultMs = 0) {
    const lines: string[] = []
    const logFile = join(folder, 'log')
    const onLine = (line: string) => lines.push(line)
    const child = new ProgramProcess({ command, env: process.env, logFile, onLine })
    await waitUntil(() => lines.length > 0, { intervalMs: 5 })
    const hasEnded = await child.end(graceMs)
    const { exit, lastErrors } = child
    return { lines, ...exitCheck({ exit: exit!, hasEnded, lastErrors, firstFaultMs }) }
  }

  it('ends with its input, and is judged by its exit code', async () => {
    expect(await ended('echo a; cat; printf b', 60_000)).toMatchObject({
      ok: true,
      lines: ['a', 'b']
    })
    expect((await ended('echo a', 60_000, Number.POSITIVE_INFINITY)).ok).toBe('unknown')
    expect(await ended('echo a; echo broken >&2; exit 7', 60_000)).toMatchObject({
      ok: false,
      examples: ['the program exited with code 7: broken']
    })
    expect(readFileSync(join(folder, 'log'), 'utf8')).toContain('broken')
  })

  it('is terminated if it does not end', async () => {
    const { detail } = await ended('sleep 600 & echo a; wait', 0)
    expect(detail).toBe('the program did not exit at the end of its input, and ended with SIGTERM')
  })
})

it('the proxy loses every tenth response after the server has handled the request', async () => {
  let handled = 0
  const server = createServer((_request, response) => response.end(String(++handled)))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const proxy = new LossyProxy(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
  onTestFinished(() => {
    proxy.close()
    server.close()
  })
  const url = await proxy.listen()
  proxy.isLosing = true
  const answers: string[] = []
  for (let i = 0; i < 11; i++) {
    answers.push(
      await fetch(url, { method: 'POST' }).then(
        answer => answer.text(),
        () => 'lost'
      )
    )
  }
  expect(answers.slice(8)).toEqual(['9', 'lost', '11'])
})
