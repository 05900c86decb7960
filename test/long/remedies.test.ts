/*
 * Breaks a cluster, takes the command from the tool's own advice, runs it, and expects a healthy
 * cluster. test/tidy/commands.test.ts checks that no critical finding is left out.
 */

import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { timeUnits } from '@ringset/base'
import { type ClusterConfigInput, dataFolder } from '@ringset/control/config'
import { healthOf } from '@ringset/control/health'
import { Pki } from '@ringset/control/pki'
import { onFreePorts } from '@ringset/operations/launch'
import { describe, expect, it, onTestFinished } from 'vitest'
import { CommandLine } from '../support/command-line.ts'
import { eventually } from '../support/eventually.ts'
import { runOnMachines } from '../support/machines.ts'
import { becomesHealthy, commandsIn, findingOf, follow, runAdvised } from '../support/remedies.ts'
import {
  oneNode,
  smallNodes,
  TestCluster,
  threeNodes,
  withEntryPoint
} from '../support/test-cluster.ts'
import { readText } from '../tidy/files.ts'

const timeout = 600_000

async function start(nodesOf = threeNodes, settings: Partial<ClusterConfigInput> = {}) {
  const config = await withEntryPoint(['s1', 's2'])
  const cluster = { ...config.cluster, faultControl: true }
  const test = await TestCluster.start({ cluster, nodes: nodesOf(config), ...settings })
  const cli = new CommandLine(test.directory, test.directory, timeout)
  onTestFinished(async () => {
    cli.close()
    await cli.run('down')
    await test.close()
  })
  const [ann = '', bob = '', eve = ''] = await test.usersOf('s1', 3)
  const say = async (nodes: readonly string[], to: string, ...bodies: string[]) => {
    const addresses = nodes.map(id => test.peerAddress(id))
    const client = test.logicClient({ addresses, deadlineMs: timeout })
    for (const body of bodies) await client.append({ uid: ann, to, body })
    await client.close()
  }
  return { test, cli, bob, eve, say, nodeFolder: dataFolder(test.directory).nodeFolder }
}

/** Cuts the links between m3 and the other two. Without a peer, it repairs them. */
function cutOffM3(test: TestCluster, peers: readonly string[]) {
  const links = peers.map(peer => ({
    ...{ peer, address: test.peerAddress(peer), direction: 'both', cut: true },
    ...{ flapMs: 0, delayMs: 0, jitterMs: 0, lossShare: 0, bytesPerSecond: 0 }
  }))
  const faults = { links, leaseMs: 60_000, clockOffsetMs: 0, isolatedGroups: [] }
  return test.cluster.control.node('m3').calls.setFaults(faults)
}

/** Set s1 has three nodes of its own. The other groups have one replica. */
const threeInFirstSet = ({ nodes }: ClusterConfigInput) =>
  nodes.filter(({ id }) => id.startsWith('s1') || id === 's2-a' || id === 'a1')

/** Waits until a replica of s1 has applied this many messages. */
function untilApplied(test: TestCluster, node: string, messages: number) {
  return eventually(`${node} has ${messages} messages`, timeout, async () => {
    const { routers } = await test.cluster.control.node(node).status()
    return routers.find(({ set }) => set === 's1')!.history!.messages === messages
  })
}

/** The texts in the export that the output of `recover` names. */
function exportedTexts(stdout: string): string[] {
  const file = /\S+dropped-messages-\S+\.jsonl/.exec(stdout)![0]
  return readFileSync(file, 'utf8').match(/(?<="text":")[^"]+/g)!
}

const flat = (text: string): string => text.replace(/\s+/g, ' ')

describe('the advice leads to a healthy cluster', { timeout }, () => {
  it('in a deployment whose nodes have stopped, and that then loses two machines', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'ringset-outage-'))
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
    const script = readText('test/support/machines/outage.sh')
    const { code, transcript } = await runOnMachines(folder, script, timeout / 1_000 - 20, [
      'x',
      'y'
    ])
    expect(code, transcript).toBe(0)
  })

  it('after a node, and then all nodes, have crashed', async () => {
    const { test, cli } = await start()
    await test.cluster.killNode('m2')
    await follow(cli, 'NodeDown')
    await becomesHealthy(cli)
    test.cluster.refresh()
    await test.killAll()
    await follow(cli, 'cluster')
    await becomesHealthy(cli)
  })

  it('after the loss of a majority that had acknowledged more than the survivor has', async () => {
    const { test, cli, bob, eve, say } = await start()
    const beforeMs = Date.now()
    await say(['m3'], bob, 'kept')
    await untilApplied(test, 'm3', 1)
    await cutOffM3(test, ['m1', 'm2'])
    const cutMs = Date.now()
    await say(['m1', 'm2'], bob, 'lost 1', 'lost 2')
    await say(['m1', 'm2'], eve, 'lost 3')
    for (const id of ['m1', 'm2']) await test.cluster.killNode(id)

    const { stdout } = await follow(cli, 'NoLeader', '--yes')
    const worstCase = /^ACKNOWLEDGED MESSAGES MAY BE LOST.*?Set s1 loses .*? after (\S+Z)/
    expect(flat(stdout)).toMatch(worstCase)
    const afterMs = Date.parse(worstCase.exec(flat(stdout))![1]!)
    expect(afterMs).toBeGreaterThanOrEqual(beforeMs)
    expect(afterMs).toBeLessThanOrEqual(cutMs)
    expect(stdout).not.toContain('drops 0')
    await say(['m3'], eve, 'after')

    // The lost machines return after all.
    await cutOffM3(test, [])
    await Promise.all(['m1', 'm2'].map(id => test.cluster.startNode(id)))
    expect((await findingOf(cli, 'HistoryAbandoned')).text).toMatch(
      /at least [23] acknowledged messages/
    )
    const exported = await follow(cli, 'HistoryAbandoned', '--yes')
    expect(exportedTexts(exported.stdout).sort()).toEqual(['lost 1', 'lost 2', 'lost 3'])
    await runAdvised(cli, commandsIn(exported.stdout).at(-1))
    await test.cluster.killNode('m1')
    await test.cluster.startNode('m1')
    await becomesHealthy(cli)
  })

  it('after a recovery on a machine that was only cut off', async () => {
    const { test, cli, bob, eve, say } = await start()
    await say(['m3'], bob, 'kept')
    await cutOffM3(test, ['m1', 'm2'])
    await say(['m1', 'm2'], bob, 'vanished 1', 'vanished 2')
    const connect = (id: string) => `--connect=${test.cluster.control.node(id).address}`
    await runAdvised(cli, `user ban ${eve} --exact ${connect('m1')}`)
    // The command cannot reach the other two either.
    for (const id of ['m1', 'm2']) test.cluster.pauseNode(id)
    await runAdvised(cli, `recover --yes ${connect('m3')}`)
    for (const id of ['m1', 'm2']) test.cluster.resumeNode(id)
    await cutOffM3(test, [])

    const { stdout } = await follow(cli, 'HistoryAbandoned', '--yes')
    expect(exportedTexts(stdout)).toEqual(['vanished 1', 'vanished 2'])
    await becomesHealthy(cli)
    await expect(test.client(eve).connect()).rejects.toMatchObject({ code: 'BANNED' })
    expect((await runAdvised(cli, 'recover')).stdout).toContain('Nothing to recover')
  })

  it('after a recovery that has left behind only revocations', async () => {
    const { test, cli, eve } = await start()
    const connect = (id: string) => `--connect=${test.cluster.control.node(id).address}`
    await runAdvised(cli, 'app key create leaked --scope messages:write')
    const hasKey = async () => (await test.cluster.control.node('m3').table()).apiKeys?.length === 1
    await eventually('m3 has the key', timeout, hasKey)
    await cutOffM3(test, ['m1', 'm2'])
    await runAdvised(cli, `user ban ${eve} --exact ${connect('m1')}`)
    await runAdvised(cli, `app key revoke leaked --yes ${connect('m1')}`)
    for (const id of ['m1', 'm2']) await test.cluster.killNode(id)
    await runAdvised(cli, `recover --yes ${connect('m3')}`)
    expect(await hasKey()).toBe(true)

    await cutOffM3(test, [])
    await test.cluster.startNode('m1')
    await test.cluster.startNode('m2')
    const advice = async () => flat((await cli.run('doctor')).stdout)
    await expect
      .poll(advice, { timeout })
      .toMatch(/arbiters: replica 1 on m1 was removed by a recovery → run `ringset recover`/)
    expect(flat((await runAdvised(cli, 'recover --yes')).stdout)).toContain('API keys: leaked')
    await expect.poll(hasKey).toBe(false)
    await expect(test.client(eve).connect()).rejects.toMatchObject({ code: 'BANNED' })
    expect((await runAdvised(cli, 'recover')).stdout).toContain('Nothing to recover')
  })

  it('after the repair of a stale majority, whose third replica was down', async () => {
    const { test, cli, bob, say, nodeFolder } = await start(threeInFirstSet)
    const majority = ['s1-a', 's1-b']
    const copyOf = (id: string) => join(test.directory, `stale-${id}`)
    await say(['s1-a'], bob, 'kept')
    await untilApplied(test, 's1-b', 1)
    for (const id of majority) await test.cluster.killNode(id)
    for (const id of majority) cpSync(nodeFolder(id), copyOf(id), { recursive: true })
    await test.startAll()
    await say(['s1-a'], bob, 'lost 1', 'lost 2')
    await untilApplied(test, 's1-c', 3)
    await runAdvised(cli, 'node stop s1-c')
    for (const id of majority) await test.cluster.killNode(id)
    for (const id of majority) {
      rmSync(nodeFolder(id), { recursive: true })
      cpSync(copyOf(id), nodeFolder(id), { recursive: true })
    }
    await Promise.all(majority.map(id => test.cluster.startNode(id)))
    const repaired = await follow(cli, 'SetFenced', '--yes')
    expect(flat(repaired.stdout)).toContain('on s1-c are not responding and will be removed')
    await say(['s1-a'], bob, 'after')

    await test.cluster.startNode('s1-c')
    const { stdout } = await follow(cli, 'HistoryAbandoned', '--yes')
    expect(exportedTexts(stdout)).toEqual(['lost 1', 'lost 2'])
    await becomesHealthy(cli)
  })

  it('after a replica of a retired set has returned', async () => {
    const { test, cli, bob, eve, say } = await start(threeInFirstSet)
    await say(['s1-a'], bob, 'kept')
    await untilApplied(test, 's1-a', 1)
    await test.cluster.killNode('s1-a')
    await runAdvised(cli, `user ban ${eve} --exact`)
    await say(['s1-b', 's1-c'], bob, 'lost 1', 'lost 2')
    await untilApplied(test, 's1-b', 3)
    await runAdvised(cli, 'node stop s1-b')
    await test.cluster.killNode('s1-c')
    await test.cluster.startNode('s1-a')
    // With --connect the set's nodes stay in the configuration, as they do in a deployment.
    const connect = `--connect=${test.cluster.control.node('a1').address}`
    await runAdvised(cli, `recover --yes ${connect}`)
    expect((await test.newestTable()).sets.map(({ id }) => id)).toEqual(['s2'])

    await test.cluster.startNode('s1-b')
    const { stdout } = await follow(cli, 'HistoryAbandoned', '--yes')
    expect(exportedTexts(stdout)).toEqual(['lost 1', 'lost 2'])
    await expect(test.client(eve).connect()).rejects.toMatchObject({ code: 'BANNED' })
    await runAdvised(cli, 'node start s1-c')
    await runAdvised(cli, 'recover --yes')
    await becomesHealthy(cli)
  })

  it('after all replicas of a set have started with empty directories', async () => {
    const to = mkdtempSync(join(tmpdir(), 'ringset-repository-'))
    onTestFinished(() => rmSync(to, { recursive: true }))
    const { test, cli, bob, eve, say, nodeFolder } = await start(smallNodes, { backup: { to } })
    await say(['s1-a'], bob, 'backed up')
    await test.cluster.control.api.banUser({ uid: eve, exact: true })
    await runAdvised(cli, 'backup run')
    await test.cluster.killNode('s1-a')
    rmSync(nodeFolder('s1-a'), { recursive: true })
    await test.cluster.startNode('s1-a')

    const { text, remedy } = await findingOf(cli, 'SetFenced')
    expect(text).toContain('empty data directories')
    const refused = await cli.run('recover', '--yes')
    expect(flat(refused.stderr)).toMatch(/NO_SURVIVOR.*restore a backup/)
    const [restore, giveUp] = commandsIn(flat(refused.stderr))
    expect(commandsIn(remedy)).toEqual([restore])
    const plan = await cli.run(...giveUp!.split(' '))
    expect(flat(plan.stdout)).toMatch(/^ACKNOWLEDGED.* loses all its accounts, bans and messages/)
    // This cluster has no recovery key with which to sign its backups.
    const restored = await runAdvised(cli, restore, '--yes', '--accept-unsigned')
    await runAdvised(cli, commandsIn(restored.stdout).at(-1))
    await becomesHealthy(cli)
    expect((await runAdvised(cli, 'user list --banned')).stdout).toContain(eve)
  })

  it.each([
    ['s1-a', 'SetFenced'],
    ['a1', 'ArbiterStateLost']
  ])('after %s has started from a stale directory', async (id, code) => {
    const { test, cli, bob, say, nodeFolder } = await start(smallNodes)
    const stale = join(test.directory, 'stale')
    await say(['s1-a'], bob, 'old')
    await test.cluster.killNode(id)
    cpSync(nodeFolder(id), stale, { recursive: true })
    await test.startAll()
    await say(['s1-a'], bob, 'new')
    await runAdvised(cli, 'app key create new --scope all')
    // The set reports its progress once a second, and nothing else knows of the new message.
    await eventually('the arbiters witness the new message', timeout, async () => {
      const { arbiters } = await test.cluster.control.node('a1').status()
      return arbiters[0]!.history!.witnessed.find(({ set }) => set === 's1')?.messages === 2
    })
    await test.cluster.killNode(id)
    rmSync(nodeFolder(id), { recursive: true })
    cpSync(stale, nodeFolder(id), { recursive: true })
    await test.cluster.startNode(id)
    await follow(cli, code, '--yes')
    await becomesHealthy(cli)
  })

  it('after the retirement of a set was interrupted', async () => {
    const { test, cli, bob, say } = await start(threeInFirstSet)
    await say(['s1-a'], bob, 'kept')
    for (const id of ['s1-b', 's1-c']) await test.cluster.killNode(id)
    const first = cli.start('recover', '--yes', '--per-second', '0.5')
    await expect.poll(async () => (await test.status()).sets[0]!.state, { timeout }).toBe('lost')
    first.signal('SIGKILL')
    await follow(cli, 'SetLost', '--yes')
    await becomesHealthy(cli)
  })

  it('after the requests of a set have timed out', async () => {
    const { test, cli, bob, eve } = await start(threeInFirstSet)
    // At the gateway of s1-b, the user would be disconnected, and so make no requests.
    const addresses = test.gateways('s1').slice(0, 1)
    const user = test.client(bob, { addresses, token: () => test.token(bob) })
    await user.connect()
    for (const id of ['s1-b', 's1-c']) await test.cluster.killNode(id)
    const traffic = setInterval(() => user.send({ to: eve }, 'hello').catch(() => {}), 200)
    onTestFinished(() => clearInterval(traffic))
    // At a terminal, the operator would end the command with Ctrl-C.
    const { stdout } = await follow(cli, 'UsersNotServed', '--count', '1', '--json')
    clearInterval(traffic)
    expect(stdout).toContain('s1-a')
    await test.startAll()
    await becomesHealthy(cli)
  })

  it('after the certificate of a running node has expired', async () => {
    const { test, cli } = await start(oneNode)
    const pki = new Pki(test.directory)
    const credential = pki.credentials().find(({ name }) => name === 'm1')!
    await pki.renew(credential, (10 * timeUnits.s) / timeUnits.d)
    // The node refuses new connections now, so only an open one, like the console's, can ask it.
    const finding = async () =>
      healthOf(await test.cluster.control.sample()).findings.find(
        ({ code }) => code === 'CertificateExpired'
      )
    const { remedy } = await eventually('the certificate has expired', 60_000, finding)
    expect(commandsIn((await findingOf(cli, 'secrets')).remedy)).toEqual(commandsIn(remedy))
    await runAdvised(cli, commandsIn(remedy)[0])
    await becomesHealthy(cli)
    expect(await finding()).toBeUndefined()
  })

  it('after a restored copy has taken the file store over', async () => {
    const work = mkdtempSync(join(tmpdir(), 'ringset-copy-'))
    onTestFinished(() => rmSync(work, { recursive: true }))
    const [folder, copy, config] = ['files', 'copy', 'copy.yaml'].map(name => join(work, name))
    mkdirSync(folder!)
    const { test, cli } = await start(oneNode, { files: { folder: folder! } })
    const upload = ['send', '--as', 'ann', '--to', 'bob', '--file', 'config.yaml']
    await cli.json(...upload)
    await runAdvised(cli, 'backup create saved')
    writeFileSync(config!, JSON.stringify(await onFreePorts(dataFolder(test.directory).configFile)))
    await runAdvised(
      cli,
      `restore saved -c ${config} --data ${copy} --secrets ${test.directory} --yes`
    )
    await runAdvised(cli, `down --data ${copy}`)
    expect((await cli.run(...upload)).code).toBe(1)
    await follow(cli, 'ClusterReplaced', '--yes')
    await cli.json(...upload)
    await becomesHealthy(cli)
  })

  it('after a new handler version has failed, and after a handler was retired', async () => {
    const { test, cli, bob } = await start(oneNode)
    const user = test.client(bob)
    await user.connect()
    const use = () => Promise.allSettled([1, 2, 3, 4, 5, 6].map(() => user.request('shop.get')))
    const [old, next] = [test.logicClient({ name: 'old' }), test.logicClient({ name: 'new' })]
    await old.serve({ 'shop.get': () => 'old' }, { version: 'v1' })
    await next.serve({ 'shop.get': () => Promise.reject(new Error('a bug')) }, { version: 'v2' })
    await runAdvised(cli, `app canary set v2 --uids ${bob}`)
    await use()
    await follow(cli, 'HandlerFailing')
    await expect.poll(() => user.request('shop.get'), { timeout }).toBe('old')
    await Promise.all([old.close(), next.close()])
    await use()
    await follow(cli, 'HandlerGone')
    await becomesHealthy(cli)
  })

  it.each([
    ['AccessClosed', []],
    ['SlotsClosed', ['s1']]
  ])('after an interruption that has left %s', async (code, sets) => {
    const { test, cli } = await start(smallNodes)
    await test.cluster.control.node('a1').calls.changeAccess({ change: 'close', sets })
    await follow(cli, code, '--yes')
    await becomesHealthy(cli)
  })
})
