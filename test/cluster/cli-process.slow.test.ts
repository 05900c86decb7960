import { spawn } from 'node:child_process'
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { dataFolder } from '@ringset/control/config'
import { type NodeProcess, openCluster, wholeClusterConfig } from '@ringset/operations/launch'
import { describe, expect, it } from 'vitest'
import { isRunning } from '../../src/operations/launch/node-process.ts'
import { cliFolder } from '../support/cli-folder.ts'
import { eventually } from '../support/eventually.ts'
import { builtProgram, smallNodes } from '../support/test-cluster.ts'

const { folder, data, configFile, start, ringset } = cliFolder()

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
  it('in the foreground is shown by `top` in lines, and both stop cleanly on Ctrl-C', async () => {
    // The last test starts again with this configuration.
    const config = await wholeClusterConfig(['s1', 's2'])
    writeFileSync(configFile, JSON.stringify({ ...config, nodes: smallNodes(config) }))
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

  it('without a terminal, as under nohup, survives SIGHUP', async () => {
    const up = await upInForeground()
    const cluster = openCluster(data)
    const pids = [up.child.pid!, ...cluster.processes().map(({ pid }) => pid)]
    cluster.close()
    for (const pid of pids) process.kill(pid, 'SIGHUP')
    expect((await ringset('status', '--data', data)).code).toBe(0)
    expect(up.child.exitCode).toBeNull()
    up.child.kill('SIGTERM')
    expect((await up.ended).code).toBe(0)
  })

  it('in the foreground stops all its processes when its terminal closes', async () => {
    const line = `exec '${process.execPath}' '${builtProgram}' up --data '${data}'`
    const terminal = spawn('script', ['-qec', line, '/dev/null'])
    let said = ''
    terminal.stdout.on('data', text => (said += text))
    await eventually('the cluster is ready', 60_000, () => said.includes('ringset down'))
    const cluster = openCluster(data)
    const nodes = cluster.processes()
    cluster.close()
    terminal.kill('SIGKILL')
    expect(nodes).toHaveLength(3)
    const folder = dataFolder(data)
    await eventually('the nodes stop', 60_000, () => nodes.every(node => !isRunning(node, folder)))
    expect((await ringset('status', '--data', data)).code).toBe(3)
  })
})
