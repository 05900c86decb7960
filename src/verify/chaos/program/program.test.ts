import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Prng } from '@ringset/base'
import { waitUntil } from '@ringset/base/async'
import { afterAll, describe, expect, it, onTestFinished } from 'vitest'
import { FaultyNetwork } from './faulty-network.ts'
import { exitCheck, historyChecks, meetingCheck } from './program-checks.ts'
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

  it('shows a duplicate even if the drill ends before it reads the stored messages', () => {
    const lines = new UserLines(['ann', 'bob'], () => {}, 5)
    lines.take('ready send')
    lines.step(true)
    lines.take('sent m10 1')
    lines.step(false)
    expect(lines.checkSoFar()).toEqual([])
    lines.take('sent m10 2')
    expect(lines.checkSoFar()).toMatchObject([
      { ok: false, examples: [expect.stringContaining('used a new idempotency key')] }
    ])
  })

  it('expects a message to a group at every other member', () => {
    const written: string[] = []
    const lines = new UserLines(['ann', 'bob', 'cid'], line => written.push(line))
    lines.take('ready send receive groups')
    lines.groups = ['club']
    lines.step(true)
    expect(written).toEqual(
      ['ann', 'bob', 'cid'].map((uid, i) => `send-group m${i + 1} ${uid} club`)
    )
    const stored = new Map([['group/club', [1, 2, 3].map(n => ({ text: `m${n}`, msgid: n }))]])
    for (const n of [1, 2, 3]) {
      lines.take(`sent m${n} ${n}`)
      for (const uid of n === 2 ? ['ann'] : ['ann', 'bob', 'cid'])
        lines.take(`received m${n} ${n} ${uid}`)
    }
    expect(lines.check(stored, '').examples).toEqual([
      'm2 from bob to club is stored, but was not received by cid'
    ])
    lines.take('received m2 2 cid')
    expect([lines.check(stored, '').ok, lines.isSettled]).toEqual([true, true])
  })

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

  /** m1 and m2 are from ann to bob, and m3 and m4 from bob to ann. `kill` restarts the program. */
  function overlapping(answers: readonly string[], texts = ['m1', 'm2', 'm3', 'm4']) {
    const lines = new UserLines(['ann', 'bob'], () => {}, 2)
    lines.take('ready send receive')
    lines.step(true)
    for (const [i, text] of texts.entries()) {
      lines.take(`sent ${text} ${i + 1}`)
      if (text >= 'm3') lines.take(`received ${text} ${i + 1} ann`)
    }
    for (const answer of answers) answer === 'kill' ? lines.restart() : lines.take(answer)
    const stored = texts.map((text, i) => ({ text, msgid: i + 1 }))
    return lines.check(new Map([['p2p/ann/bob', stored]]), '')
  }
  const [first, second] = ['received m1 1 bob', 'received m2 2 bob'] as const

  it('allows a duplicate only after a kill', () => {
    expect(overlapping([first, 'kill', first, second]).ok).toBe(true)
    expect(overlapping([first, 'kill', first, first, second]).ok).toBe(false)
  })

  it('distinguishes a skipped message from a late one', () => {
    expect(overlapping([first, 'kill'])).toMatchObject({ ok: false, timeLimit: true })
    expect(overlapping(['kill', second])).toMatchObject({
      timeLimit: false,
      examples: [expect.stringContaining('Confirm a position only after processing')]
    })
  })

  it('fails messages that are stored in another order than that of their lines', () => {
    const swapped = overlapping(
      ['received m2 1 bob', 'received m1 2 bob'],
      ['m2', 'm1', 'm3', 'm4']
    )
    expect(swapped.examples).toEqual([
      expect.stringMatching(/^m2 .* before m1.* Wait for the answer/)
    ])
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
    const pipeFile = join(folder, 'pipe')
    const child = new ProgramProcess({ command, env: process.env, logFile, pipeFile, onLine })
    await waitUntil(() => lines.length > 0, { intervalMs: 5 })
    const hasEnded = await child.end(graceMs)
    const { exit, lastErrors, uncaught } = child
    return { lines, ...exitCheck({ exit: exit!, hasEnded, lastErrors, uncaught, firstFaultMs }) }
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

  it('is reported with its uncaught error, not with the end of the stack trace', async () => {
    const { examples } = await ended(`echo a; ${process.execPath} missing.mjs`, 60_000)
    expect(examples[0]).toContain('code 1: Error: Cannot find module')
  })

  it('cannot finish a write once its output is blocked', async () => {
    const lines: string[] = []
    const marker = (name: string): string => join(folder, name)
    const child = new ProgramProcess({
      command: `echo a; read x; touch ${marker('before')}; echo b; touch ${marker('after')}; cat`,
      env: process.env,
      logFile: marker('blocked.log'),
      pipeFile: marker('blocked'),
      onLine: line => lines.push(line)
    })
    await expect.poll(() => lines).toEqual(['a'])
    child.blockOutput()
    child.write('go')
    await expect.poll(() => existsSync(marker('before'))).toBe(true)
    await child.crash()
    expect([lines, existsSync(marker('after'))]).toEqual([['a'], false])
    expect(readFileSync(marker('blocked.log'), 'utf8')).toBe('a\n')
  })

  it('is terminated if it does not end', async () => {
    const { detail } = await ended('sleep 600 & echo a; wait', 0)
    expect(detail).toBe('the program did not exit at the end of its input, and exited with SIGTERM')
  })
})

describe('the network of a program', () => {
  async function proxied(fault: 'cut' | 'reset', answerOf: () => string) {
    const server = createServer((_request, response) => response.end(answerOf()))
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const network = new FaultyNetwork([fault], new Prng(1, 'test'))
    onTestFinished(() => {
      network.close()
      server.close()
    })
    const url = await network.proxy(
      `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
      true
    )
    const post = () =>
      fetch(url, { method: 'POST' })
        .then(answer => answer.text())
        .catch(() => 'lost')
    return { network, post }
  }

  it.each(['cut', 'reset'] as const)('has a %s between a request and its answer', async fault => {
    let handled = 0
    const { network, post } = await proxied(fault, () => String(++handled))
    network.isActive = true
    const answers: string[] = []
    for (let i = 0; i < 11; i++) answers.push(await post())
    expect(answers.slice(8)).toEqual(['9', 'lost', '11'])
  })

  it('leads from the entry point to the proxies of the gateways', async () => {
    const gateway = 'tcp://gateway.example.com:7121'
    const { network, post } = await proxied('cut', () => JSON.stringify([gateway]))
    const own = await network.proxy(gateway)
    expect(JSON.parse(await post())).toEqual([own])
  })
})

it('is undecided if most faults of the cluster have met no running program', () => {
  const lives = [0, 10_000].map(fromMs => ({ fromMs, toMs: fromMs + 3_000 }))
  expect(meetingCheck(lives, [1_000, 5_000, 12_500]).ok).toBe('unknown')
  expect(meetingCheck(lives, [1_000, 5_000, 11_000]).ok).toBe(true)
})
