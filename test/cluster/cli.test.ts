import { spawn } from 'node:child_process'
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { openCluster } from '@ringset/operations/launch/launch.ts'
import type { NodeProcess } from '@ringset/operations/launch/node-process.ts'
import { wholeClusterConfig } from '@ringset/operations/launch/whole-cluster.ts'
import { dataFolder } from '@ringset/server/config/data-folder.ts'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { isRunning } from '../../src/operations/launch/node-process.ts'
import { builtProgram, smallNodes, threeNodes } from '../support/test-cluster.ts'

interface Result {
  readonly code: number | null
  readonly out: string
  readonly err: string
}

const folder = mkdtempSync(join(tmpdir(), 'ringset-cli-'))
const data = join(folder, 'data')
const configFile = join(folder, 'cluster.yaml')

function start(words: readonly string[]) {
  const child = spawn(process.execPath, [builtProgram, ...words], {
    cwd: folder,
    env: { ...process.env, NO_COLOR: '1', npm_command: undefined },
    stdio: ['pipe', 'pipe', 'pipe']
  })
  let out = ''
  let err = ''
  child.stdout.setEncoding('utf8').on('data', text => {
    out += text
  })
  child.stderr.setEncoding('utf8').on('data', text => {
    err += text
  })
  const ended = new Promise<Result>(resolve => {
    child.once('close', code => resolve({ code, out, err }))
  })
  return { child, ended, said: () => out, noted: () => err }
}

const ringset = (...words: string[]): Promise<Result> => start(words).ended

/** Runs a command that must succeed. Returns its JSON. */
async function json(...words: string[]) {
  const { code, out, err } = await ringset(...words, '--data', data, '--json')
  expect(code, `${words.join(' ')}: ${out}${err}`).toBe(0)
  return JSON.parse(out)
}

/** Resolves when the command reports that the cluster is ready, or when it exits. */
async function upInForeground(dataDirectory = data, ...options: string[]) {
  const up = start(['up', '--data', dataDirectory, ...options])
  const ready = new Promise<void>(resolve => {
    up.child.stdout.on('data', () => {
      if (up.said().includes('ringset down')) resolve()
    })
  })
  await Promise.race([ready, up.ended])
  return up
}

beforeAll(async () => {
  if (!existsSync(builtProgram)) throw new Error('build the program first: npm run build')
  const config = await wholeClusterConfig(['s1', 's2'])
  writeFileSync(configFile, JSON.stringify({ ...config, nodes: threeNodes(config) }))
})

afterAll(() => {
  rmSync(folder, { recursive: true, force: true })
})

describe('wrong usage and bad surroundings', () => {
  it.each([
    ['an unknown command', ['frob'], 2, 'USAGE'],
    ['an unknown option', ['status', '--jsn'], 2, 'USAGE'],
    ['a missing argument', ['route'], 2, 'USAGE'],
    ['a removed command', ['thread', 'list'], 2, 'USAGE'],
    ['an argument that was not UTF-8', ['send', '--as', 'a', '--to', 'b', 'Gr\ufffde'], 2, 'USAGE'],
    ['a bad number', ['listen', '--as', 'a', '--count', '0'], 2, 'USAGE'],
    ['an unknown error code', ['explain', 'NO_LEDER'], 2, 'USAGE'],
    ['no cluster', ['status', '--data', join(folder, 'none')], 3, 'NOT_RUNNING'],
    ['no such file', ['config', 'check', join(folder, 'none.yaml')], 1, 'CONFIG_INVALID']
  ])('%s causes one line with code and remedy', async (_, words, exitCode, errorCode) => {
    const { code, out, err } = await ringset(...words)
    expect({ code, out }).toEqual({ code: exitCode, out: '' })
    expect(err).toMatch(new RegExp(`^error ${errorCode}: [^\\n]+\\.\\n$`))
  })

  it('a command without its subcommand lists them', async () => {
    const { code, err } = await ringset('node')
    expect([code, err]).toEqual([2, expect.stringMatching(/ logs .*error USAGE/s)])
  })

  it('an invalid configuration is rejected with its problems before any start', async () => {
    const bad = join(folder, 'bad.yaml')
    writeFileSync(bad, 'cluster: {name: x, colour: red}\nsets: []\nnodes: []\n')
    const checked = await ringset('config', 'check', bad, '--json')
    expect(checked.code).toBe(1)
    expect(JSON.parse(checked.out)).toMatchObject({ ok: false, problems: [{ line: 1 }, {}, {}] })
    const refused = await ringset('up', '-c', bad, '--data', join(folder, 'never'))
    expect(refused.code).toBe(1)
    expect(refused.err).toContain('bad.yaml:1:20: cluster.colour is unknown')
    expect(existsSync(join(folder, 'never'))).toBe(false)
  })
})

describe('a cluster', () => {
  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail') await ringset('down', '--data', data)
  })

  it('starts, chats, survives a kill and stops', async () => {
    const up = await json('up', '-c', configFile, '--detach')
    expect(up.nodes).toHaveLength(3)
    expect(up.sets.map(({ id }: { id: string }) => id)).toEqual(['s1', 's2'])
    for (const { pid } of up.nodes) expect(pid).toBeGreaterThan(1)

    const again = await ringset('up', '-c', configFile, '--data', data)
    expect([again.code, again.err]).toEqual([1, expect.stringContaining('error ALREADY_RUNNING')])

    const status = await json('status')
    expect(status.sets.map(({ state }: { state: string }) => state)).toEqual(['active', 'active'])
    expect(status.arbiter.replicas).toHaveLength(3)
    expect((await json('route', 'table')).epoch).toBeGreaterThanOrEqual(status.epoch)
    expect(await json('route', 'ann')).toMatchObject({ uid: 'ann', online: [] })
    expect(await json('user', 'token', 'ann', '--ttl', '60')).toMatchObject({
      token: expect.any(String)
    })

    const looks = (
      await ringset('node', 'top', '--data', data, '--json', '--count', '2', '--interval', '0.3')
    ).out
    const [look] = looks.split('\n').map(line => JSON.parse(line || '{}'))
    expect(looks.trimEnd().split('\n')).toHaveLength(2)
    expect(look).toMatchObject({ perSecond: { acks: 0 }, sets: [{ id: 's1' }, { id: 's2' }] })
    const healthy = await json('doctor')
    expect(healthy.ok).toBe(true)
    const checks = new Set(healthy.findings.map(({ check }: { check: string }) => check))
    for (const check of ['configuration', 'secrets', 'ports', 'leaders', 'tables', 'clocks'])
      expect(checks).toContain(check)

    const sent = await json('send', '--as', 'ann', '--to', 'bob', 'one')
    expect(sent).toMatchObject({ session: 'p2p/ann/bob', msgid: 1, duplicate: false })
    const { leader } = status.sets[0].router
    expect(await json('node', 'kill', leader)).toMatchObject({ id: leader, state: 'killed' })
    const ill = await ringset('doctor', '--data', data)
    expect([ill.code, ill.err]).toEqual([1, ''])
    expect(ill.out).toMatch(new RegExp(`^fail +started +node ${leader} stopped unexpectedly`, 'm'))
    expect(ill.out).toContain(`→ ringset node start ${leader}`)
    expect(await json('send', '--as', 'ann', '--to', 'bob', 'two')).toMatchObject({ msgid: 2 })
    expect(await json('node', 'start', leader)).toMatchObject({ id: leader, state: 'running' })

    const words = ['listen', '--as', 'bob', '--data', data, '--json', '--timeout', '20']
    const heard = await ringset(...words, '--count', '1')
    expect(JSON.parse(heard.out)).toMatchObject({ msgid: 1, from: 'ann', body: 'one' })
    expect(heard.err).toBe('')
    // The second call continues after the first one.
    const rest = start([...words, '--count', '2'])
    await json('send', '--as', 'bob', '--to', 'ann', 'three')
    const lines = (await rest.ended).out
      .trimEnd()
      .split('\n')
      .map(line => JSON.parse(line))
    expect(lines.map(({ msgid, body }) => [msgid, body])).toEqual([
      [2, 'two'],
      [3, 'three']
    ])

    const late = await ringset(
      'listen',
      '--as',
      'bob',
      '--data',
      data,
      '--count',
      '1',
      '--timeout',
      '0.3'
    )
    expect([late.code, late.err]).toEqual([3, expect.stringContaining('error TIMEOUT')])

    const history = await json('history', '--as', 'ann', '--with', 'bob', '--limit', '2')
    expect(history.map(({ body }: { body: string }) => body)).toEqual(['two', 'three'])

    const stranger = ['history', '--as', 'eve', '--with', 'ann', '--data', data]
    expect((await ringset(...stranger)).code).toBe(0)
    expect((await json('down')).stopped).toHaveLength(3)
    expect((await ringset('down', '--data', data)).code).toBe(3)
    const asleep = await json('doctor')
    expect(asleep.findings.at(-1)).toMatchObject({ check: 'cluster', level: 'warn' })
    expect((await ringset('node', 'top', '--data', data)).code).toBe(3)
  })

  it('in the foreground is shown by `top` in lines, and both stop cleanly on Ctrl-C', async () => {
    // The remaining tests kill no node, and start again with this configuration.
    const config = await wholeClusterConfig(['s1', 's2'])
    writeFileSync(configFile, JSON.stringify({ ...config, nodes: smallNodes(config) }))
    rmSync(data, { recursive: true, force: true })
    const up = await upInForeground(data, '-c', configFile)
    const top = start(['node', 'top', '--data', data, '--interval', '0.2'])
    // On a busy machine, a sample may lack a node that has not answered in time.
    const line = /^\S+Z {2}sent 0\/s {2}pushed 0\/s .* s1 \S+ 0\/s {2}s2 \S+ 0\/s$/gm
    const twice = new Promise<void>(resolve => {
      top.child.stdout.on('data', () => {
        if ((top.said().match(line)?.length ?? 0) >= 2) resolve()
      })
    })
    await Promise.race([twice, top.ended])
    top.child.kill('SIGINT')
    expect(await top.ended).toMatchObject({ code: 0, err: '', out: expect.stringMatching(/sent/) })

    up.child.kill('SIGINT')
    // npm forwards signals that the terminal has already sent to both processes.
    up.child.kill('SIGINT')
    const { code, out, err } = await up.ended
    expect(code, err).toBe(0)
    expect(out).toContain('3 processes')
    expect(err.match(/^stopped /gm)).toHaveLength(3)
    expect((await ringset('status', '--data', data)).code).toBe(3)
  })

  it('in the foreground leaves alone the cluster of a later start', async () => {
    const later = join(folder, 'later')
    const file = join(folder, 'one-set.yaml')
    const config = await wholeClusterConfig(['s1'])
    writeFileSync(file, JSON.stringify({ ...config, nodes: smallNodes(config) }))
    const up = await upInForeground(later, '-c', file)
    try {
      // Suspend the command, so that it does not notice the gap between the two clusters.
      up.child.kill('SIGSTOP')
      await ringset('down', '--data', later)
      const second = await ringset('up', '--detach', '--json', '--data', later)
      up.child.kill('SIGINT')
      up.child.kill('SIGCONT')
      expect((await up.ended).code).toBe(0)
      const { nodes } = JSON.parse(second.out)
      expect(nodes.filter((node: NodeProcess) => !isRunning(node, dataFolder(later)))).toEqual([])
    } finally {
      up.child.kill('SIGKILL')
      await ringset('down', '--data', later)
    }
  })

  it('in the foreground stops all its processes when its terminal closes', async () => {
    const up = await upInForeground()
    const cluster = openCluster(data)
    const nodes = cluster.processes()
    cluster.close()
    up.child.stdout.destroy()
    up.child.stderr.destroy()
    up.child.kill('SIGHUP')
    expect((await up.ended).code).toBe(0)
    expect(nodes).toHaveLength(3)
    const folder = dataFolder(data)
    expect(nodes.filter((node: NodeProcess) => isRunning(node, folder))).toEqual([])
    expect((await ringset('status', '--data', data)).code).toBe(3)
  })
})
