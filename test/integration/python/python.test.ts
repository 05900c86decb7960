import { execFile } from 'node:child_process'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { dataFolder } from '@ringset/control/config'
import { p2pSession, parseSession } from '@ringset/protocol'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { CommandLine } from '../../support/command-line.ts'
import { withEqualEntropy } from '../../support/equal-entropy.ts'
import { startOneNode } from '../../support/one-node.ts'
import { programPath } from '../../support/programs.ts'
import { pythonConsole, pythonEnv, pythonPackage } from '../../support/python.ts'
import { builtProgram, TestCluster } from '../../support/test-cluster.ts'
import { blocks, readText, root } from '../../tidy/files.ts'

const run = promisify(execFile)
const python = (...words: string[]) => run(programPath('Python'), words, { env: pythonEnv })

interface Sent {
  readonly msgid: number
  readonly duplicate: boolean
}

describe('the logic client for Python', () => {
  let test: TestCluster
  let client: ReturnType<typeof pythonConsole>
  const ringset = (...words: string[]) =>
    run(process.execPath, [builtProgram, ...words, '--data', test.directory])

  beforeAll(async () => {
    test = await TestCluster.startOnThree({ cluster: { name: 'python', faultControl: true } })
    client = pythonConsole(dataFolder(test.directory).credentialFile, [test.peerAddress('m1')])
  })
  afterAll(async () => {
    const warnings = await client?.close()
    await test?.close()
    expect(warnings).toBe('')
  })

  it('agrees with the vectors of the protocol', async () => {
    const { stderr } = await python(join(root, 'test/integration/python/vectors_test.py'))
    expect(stderr).toMatch(/Ran 8 tests.*OK/s)
  })

  it('queues a burst for as long as its set makes progress, and handles outages', async () => {
    const { stderr } = await python(join(root, 'test/integration/python/bursts_test.py'))
    expect(stderr).toMatch(/Ran 7 tests.*OK/s)
  })

  it('drains its queues after any sequence of faults, and fails fast like Node', async () => {
    const { stderr } = await python(join(root, 'test/integration/python/flow_test.py'))
    expect(stderr).toMatch(/Ran 2 tests.*OK/s)
  })

  it("runs its page's program for the server API", async () => {
    const node = await startOneNode(undefined)
    onTestFinished(() => node.test.close())
    const cli = new CommandLine(node.test.directory, node.test.directory)
    const { key } = await cli.json<{ key: string }>('app', 'key', 'create', 'a', '--scope', 'all')
    const program = blocks(readText('docs/build/python.md'), 'python')
      .find(text => text.includes('ApiClient'))!
      .replace('"http://127.0.0.1:7090", key', `"http://127.0.0.1:${node.ports.api}", "${key}"`)
    expect((await python('-c', program)).stdout).toBe("1 [{'state': 'paid'}]\n")
  })

  it('has correct types', async () => {
    const cache = join(root, 'node_modules/.cache/mypy')
    const files = [join(pythonPackage, 'ringset'), join(root, 'docs/examples/drill-backend.py')]
    const words = ['--strict', '--cache-dir', cache, ...files]
    const { stdout } = await run(programPath('mypy'), words).catch(error => error)
    const count = readdirSync(files[0]!).filter(name => name.endsWith('.py')).length + 1
    expect(stdout).toBe(`Success: no issues found in ${count} source files\n`)
  })

  it('runs the program of its page, with the credential of a back end', async () => {
    await ringset('deploy', 'pki', 'issue', 'backend', 'shop')
    await test.client('ann').connect()
    const program = blocks(readText('docs/build/python.md'), 'python')[0]!
      .replace('127.0.0.1:7101', '127.0.0.1:1')
      .replace('127.0.0.1:7201', test.peerAddress('m2'))
      .replace('.ringset', test.directory)
    const { stdout } = await python('-c', program)
    expect(stdout).toMatch(/^1 \{'p2p\/ann\/shop': 1\}\nonline\nRoute\(epoch=\d+, slot=627,/)
  })

  it('shares keys with the client for Node, and reports refusals', async () => {
    await test.logicClient().append({ uid: 'shop', to: 'zoë', body: 'é', key: 'k' })
    const append = (body: string, session = 'p2p_session("shop", "zoë")') =>
      client.evaluate(`await logic.append("shop", ${session}, ${body}, key="k")`)
    const refused = (code: string) => ({ code, outcome: 'not-done' })
    expect(await append('"é"')).toMatchObject({ msgid: 1, duplicate: true })
    expect(await append('b"other"')).toEqual(refused('MESSAGE_ID_REUSED'))
    expect(await append('"a"', 'group_session("none")')).toEqual(refused('GROUP_NOT_FOUND'))
    expect(await append('"é" * 2**20')).toEqual(refused('BODY_TOO_LARGE'))
    const opened = (address: string, file: string) =>
      client.evaluate(`await LogicClient(["${address}"], ${file}, timeout_s=1).__aenter__()`)
    expect(await opened('127.0.0.1:1', 'credential')).toEqual(refused('UNREACHABLE'))
    expect(await opened('127.0.0.1:1', '"/none"')).toEqual(refused('BAD_CREDENTIAL'))
  })

  it('works in forked workers, threads and event loops, and by indirect addresses', async () => {
    const script = join(root, 'test/integration/python/servers_test.py')
    const nodes = ['m1', 'm2', 'm3'].map(node => test.peerAddress(node))
    const { credentialFile } = dataFolder(test.directory)
    const { stderr } = await python('-X', 'dev', script, credentialFile, ...nodes)
    // This mode also reports slow callbacks, which depend on the machine.
    const output = stderr.replaceAll(/Executing <.*> took [\d.]+ seconds\n/g, '')
    expect(output).toMatch(/^\.+\n-+\nRan 14 tests in .*\n\nOK\n$/)
  })

  it('closes promptly and without warnings while all nodes are frozen', async () => {
    const own = pythonConsole(dataFolder(test.directory).credentialFile, [test.peerAddress('m1')])
    await own.evaluate('await logic.append("ann", "p2p/ann/frozen", "x")')
    const signal = (name: NodeJS.Signals): void => {
      for (const pid of test.pids().values()) process.kill(pid, name)
    }
    signal('SIGSTOP')
    onTestFinished(() => signal('SIGCONT'))
    // Together, these messages fill the buffers of the socket.
    const sends = '[logic.append("ann", f"p2p/ann/f{i}", "x" * 10**6) for i in range(16)]'
    const closing = 'asyncio.wait_for(logic.close(), 3)'
    const steps = `(calls := asyncio.gather(*${sends}, return_exceptions=True)), await asyncio.wait([calls], timeout=0.3), await ${closing}`
    const ends = `(${steps}) and sorted({error.code for error in await calls})`
    expect(await own.evaluate(ends)).toEqual(['CLIENT_CLOSED'])
    expect(await own.close()).toBe('')
  })

  it('has a counterpart for Node, whose copies store or refuse each message', async () => {
    const [first, second] = withEqualEntropy(() => test.logicClient())
    const message = { uid: 'shop', to: 'copied', body: 'the same text' }
    expect(await first.append(message)).toMatchObject({ msgid: 1, duplicate: false })
    await expect(second.append(message)).rejects.toMatchObject({ code: 'DUPLICATE_EXPIRED' })
    expect(await second.append(message)).toMatchObject({ msgid: 2, duplicate: false })
    expect(await first.append(message)).toMatchObject({ msgid: 3, duplicate: false })
  })

  it('reaches a leader behind a broken link through another node', async () => {
    const { leader } = await client.evaluate<{ leader: string }>('await logic.route("ann")')
    const unchanged = {
      address: '',
      flapMs: 0,
      delayMs: 0,
      jitterMs: 0,
      lossShare: 0,
      bytesPerSecond: 0
    }
    const { calls } = test.cluster.control.node(leader)
    const noOther = { isolatedGroups: [], disk: undefined, clockOffsetMs: 0, pressure: undefined }
    const links = [{ ...unchanged, peer: 'clients', direction: 'both', cut: true }]
    await calls.setFaults({ ...noOther, links, leaseMs: 60_000 })
    const sent = await client.evaluate('await logic.append("ann", p2p_session("ann", "ann"), "a")')
    await calls.setFaults({ ...noOther, links: [], leaseMs: 1 })
    expect(sent).toMatchObject({ msgid: 1 })
    const detours = () => client.evaluate('len(logic._thread().calls._routing._detours.tasks)')
    await expect.poll(detours, { timeout: 30_000 }).toBe(0)
  })

  it('stores each message once and in order while its slot moves and a leader is killed', async () => {
    const session = p2pSession('shop', 'bob')
    const route = () =>
      client.evaluate<{ slot: number; set_id: string; leader: string }>(
        `await logic.route("${parseSession(session).routingKey}")`
      )
    const { slot, set_id: from } = await route()
    const to = from === 's1' ? 's2' : 's1'
    const msgids: number[] = []
    const during = async (fault: Promise<unknown>): Promise<void> => {
      let isOver = false
      const over = fault.finally(() => {
        isOver = true
      })
      for (let isLast = false; !isLast;) {
        isLast = isOver
        const calls = `logic.append("shop", "${session}", str(${msgids.length} + i)) for i in range(5)`
        const sent = await client.evaluate<Sent[]>(`await asyncio.gather(*(${calls}))`)
        msgids.push(...sent.map(({ msgid }) => msgid))
      }
      await over
    }
    await during(ringset('set', 'slot', 'move', String(slot), to))
    expect(await route()).toMatchObject({ set_id: to, leader: await test.leader(to) })
    await during(test.killLeader(to))
    expect(msgids).toEqual(msgids.map((_, i) => i + 1))
    const latest = await client.evaluate(`await logic.latest(["${session}", "p2p/a/b"])`)
    expect(latest).toEqual({ [session]: msgids.length, 'p2p/a/b': 0 })
    const counters = await client.evaluate<Record<string, number>>('logic.counters')
    expect(counters.deltas).toBeGreaterThan(0)
  })
})
