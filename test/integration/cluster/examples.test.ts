import { execFile, spawn } from 'node:child_process'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { Prng } from '@ringset/base'
import { dataFolder } from '@ringset/control/config'
import { p2pSession } from '@ringset/protocol'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { isLongRun } from '../../support/sample.ts'
import { TestCluster } from '../../support/test-cluster.ts'
import { until } from '../../support/until.ts'

const folder = fileURLToPath(new URL('../../../docs/examples/', import.meta.url))

/** Runs one example to completion. Rejects with its output unless the exit code is 0. */
function run(file: string, words: readonly string[], env: Record<string, string>): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile(
      process.execPath,
      [join(folder, file), ...words],
      { env: { ...process.env, ...env }, timeout: 60_000 },
      (error, stdout, stderr) => {
        if (error === null) resolve(stdout)
        else reject(new Error(`${file}: ${error.message}\n${stdout}${stderr}`))
      }
    )
  })
}

describe('the examples', () => {
  let cluster: TestCluster

  beforeAll(async () => {
    cluster = await TestCluster.startWithOneArbiter()
  })
  afterAll(() => cluster?.close())

  it('are all tested here, unless the test of their subject runs them', () => {
    const names = [
      'drill-backend.py',
      'drill-users.mjs',
      'echo-bot.ts',
      'help-desk.mjs',
      'http',
      'llm-bot.ts',
      'load.ts',
      'marketplace.mjs',
      'order-service.ts',
      'word-filter.mjs'
    ]
    expect(readdirSync(folder).sort()).toEqual(names)
  })

  it('echo-bot.ts answers each message once, even after a restart', async () => {
    const ann = cluster.client('ann')
    const answers: string[] = []
    ann.on('message', message => {
      if (message.from === 'echo') answers.push(message.text)
    })
    await ann.connect()
    const env = {
      ECHO_TOKEN: cluster.token('echo'),
      ECHO_STORE: join(cluster.directory, 'echo.json')
    }
    const words = ['echo', cluster.gateways().join(',')]
    await Promise.all(['one', 'two'].map(text => ann.send({ to: 'echo' }, text)))
    await run('echo-bot.ts', [...words, '2'], env)
    await ann.send({ to: 'echo' }, 'three')
    const output = await run('echo-bot.ts', [...words, '1'], env)
    expect(output).toContain('ann #5 answered as #6')
    const { messages } = await ann.history('p2p/ann/echo')
    expect(messages.map(({ text }) => text).sort()).toEqual([
      'echo: one',
      'echo: three',
      'echo: two',
      'one',
      'three',
      'two'
    ])
  })

  it('echo-bot.ts answers each message once, although it is killed repeatedly', async () => {
    const random = new Prng(Date.now())
    const [questions, kills] = isLongRun ? [150, 6] : [50, 2]
    const bot = 'echo-killed'
    const env = {
      ...process.env,
      ECHO_TOKEN: cluster.token(bot),
      ECHO_STORE: join(cluster.directory, 'echo-killed.json')
    }
    const words = [join(folder, 'echo-bot.ts'), bot, cluster.gateways().join(',')]
    const users = await Promise.all(
      ['one', 'two', 'three'].map(async uid => {
        const client = cluster.client(uid)
        const answers: string[] = []
        client.on('message', ({ from, text }) => from === bot && answers.push(text))
        await client.connect()
        return { client, answers }
      })
    )
    const asked = Array.from({ length: questions }, (_, i) => `question ${i}`)
    const all = Promise.all(
      users.map(async ({ client }) => {
        // Slow enough for several restarts of the bot.
        for (const text of asked) {
          await client.send({ to: bot }, text)
          await new Promise(resolve => setTimeout(resolve, 20))
        }
      })
    )
    for (let life = 0; life <= kills; life++) {
      const before = users.reduce((sum, { answers }) => sum + answers.length, 0)
      const child = spawn(process.execPath, words, { env })
      const ended = new Promise(resolve => child.once('exit', resolve))
      try {
        const total = users.length * questions
        const goal = life < kills ? Math.min(before + 1 + random.below(50), total) : total
        await until(`answers in life ${life}`, () => {
          return users.reduce((sum, { answers }) => sum + answers.length, 0) >= goal
        })
      } finally {
        child.kill('SIGKILL')
        await ended
      }
    }
    await all
    for (const { client } of users) {
      const { messages } = await client.history(p2pSession(client.uid, bot), { newest: 1_000 })
      const answers = messages.filter(({ from }) => from === bot).map(({ text }) => text)
      expect(answers).toEqual(asked.map(text => `echo: ${text}`))
    }
  })

  it('order-service.ts numbers orders and tells the customer', async () => {
    const { credentialFile } = dataFolder(cluster.directory)
    const words = [cluster.peerAddress('s2-b'), 'ann', '4']
    const env = { RINGSET_CREDENTIAL: credentialFile }
    const first = await run('order-service.ts', words, env)
    expect(first).toContain('ann is at message #4')
    const second = await run('order-service.ts', words, env)
    expect(second).toContain('ann is at message #8')
    const numbers = [...(first + second).matchAll(/order (\d+) is/g)].map(([, number]) => number)
    expect(new Set(numbers).size).toBe(8)
  })
  it('load.ts appends at an even rate while a leader is killed, and no call fails', async () => {
    const { credentialFile } = dataFolder(cluster.directory)
    const words = [cluster.peerAddress('s1-a'), '50', '4']
    const load = run('load.ts', words, { RINGSET_CREDENTIAL: credentialFile })
    const victim = await cluster.killLeader('s2')
    const output = await load
    await cluster.cluster.startNode(victim)
    expect(output).toContain('200 of 200 acknowledged')
    expect(output).not.toContain(' times ')
  })
})
