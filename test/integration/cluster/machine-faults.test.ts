/* Real faults of a node's machine. Its disk is a tmpfs in a mount namespace of this test. */

import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { freePorts } from '@ringset/operations/launch'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { sample } from '../../support/sample.ts'
import { builtProgram } from '../../support/test-cluster.ts'

const folder = mkdtempSync(join(tmpdir(), 'ringset-machine-'))
const [data, configFile] = [join(folder, 'data'), join(folder, 'cluster.yaml')]
const disk = join(data, 'nodes', 'n2')
const ringset = `'${process.execPath}' '${builtProgram}'`
const runNode = `${ringset} node run n2 -c ${configFile}`
const env = { ...process.env, RINGSET_DATA: data, NO_COLOR: '1' }
let namespace: ChildProcess
let remote: string
let monitor: string

const inside = (script: string) =>
  `-t ${namespace.pid} -U -m --preserve-credentials sh -c`.split(' ').concat(script)

/** Returns the exit code and the output, on one line. */
function shell(script: string): Promise<string> {
  return new Promise(resolve => {
    execFile('nsenter', inside(script), { env }, (error, stdout, stderr) =>
      resolve(`exit ${error?.code ?? 0}: ${stdout}${stderr}`.replaceAll(/\s+/g, ' '))
    )
  })
}

function start(script: string) {
  const child = spawn('nsenter', inside(script), { env })
  const exited = once(child, 'exit')
  onTestFinished(async () => {
    child.kill('SIGKILL')
    await exited
  })
  return { child, exited }
}

const get = async (path: string) => (await fetch(`${monitor}${path}`)).text()

beforeAll(async () => {
  const ports = await freePorts(7)
  const node = (id: string, ...roles: object[]) => {
    const [peerPort, controlPort, monitorPort] = ports.splice(0, 3)
    return { id, peerPort, controlPort, monitorPort, roles }
  }
  const nodes = [
    node(
      'n1',
      { role: 'arbiter', replica: 1 },
      { role: 'router', set: 's1', replica: 1 },
      { role: 'transfer', id: 't1', set: 's1', tcpPort: ports.pop() },
      { role: 'logic', id: 'l1', set: 's1' }
    ),
    node('n2', { role: 'logic', id: 'l2', set: 's1' })
  ]
  remote = `--connect 127.0.0.1:${nodes[0]!.controlPort}`
  monitor = `http://127.0.0.1:${nodes[1]!.monitorPort}`
  const storage = { reserveBytes: 1024 * 1024 }
  const config = { cluster: { name: 'a' }, sets: [{ id: 's1' }], storage, nodes }
  writeFileSync(configFile, JSON.stringify(config))
  mkdirSync(disk, { recursive: true, mode: 0o700 })
  const mount = `mount -t tmpfs -o size=32m,nr_inodes=200,mode=700 disk ${disk}`
  namespace = spawn('unshare', ['-rm', 'sh', '-c', `${mount} && echo && exec cat`])
  await once(namespace.stdout!, 'data')
  expect(await shell(`${ringset} up --detach -c ${configFile}`)).toMatch(/^exit 0/)
  await shell(`${ringset} node kill n2`)
})

afterAll(async () => {
  await shell(`${ringset} down`)
  namespace.kill()
  rmSync(folder, { recursive: true, force: true })
})

const faults = [
  {
    code: 'DiskFull',
    words: 'is full',
    // The log ends at a block boundary, so the node cannot even record its error.
    cause: `truncate -s %4096 ${disk}/node.log; cat /dev/zero >${disk}/filler`,
    repair: `rm ${disk}/filler`
  },
  {
    code: 'DiskOutOfInodes',
    words: 'has no free inodes',
    cause: `seq -f ${disk}/filler%g 200 | xargs touch`,
    repair: `rm ${disk}/filler*`
  },
  {
    code: 'DiskReadOnly',
    words: 'is mounted read-only',
    cause: `mount -o remount,bind,ro ${disk}`,
    repair: `mount -o remount,bind,rw ${disk}`
  }
]

it.each(sample(faults, 1))('a node whose disk $words says so everywhere', async fault => {
  await shell(fault.cause)
  onTestFinished(async () => void (await shell(fault.repair)))
  const named = `the disk of node n2 ${fault.words}`
  expect.soft(await shell(`${ringset} node start n2`)).toMatch(RegExp(`^exit 1.*${fault.words}`))
  expect.soft(await shell(`${ringset} status`)).toContain(named)
  expect.soft(await shell(`${ringset} doctor`)).toContain(named)
  expect.soft(await shell(runNode)).toMatch(RegExp(`^exit 1.*the disk of \\S+ ${fault.words}`))

  const { exited } = start(`RINGSET_SUPERVISOR=compose exec ${runNode}`)
  const alert = RegExp(`health_finding.*code="${fault.code}",severity="critical",subject="n2"`)
  await expect.poll(() => get('/metrics')).toMatch(alert)
  expect(await shell(`${ringset} status ${remote}`)).toContain(named)
  expect(await shell(`${ringset} doctor ${remote}`)).toContain(named)
  expect(await shell(`${ringset} doctor`)).not.toMatch(/fail +ports/)
  await shell(fault.repair)
  expect(await exited).toEqual([75, null])
})

it('a node keeps running after Ctrl-S in its terminal, and shows its log after Ctrl-Q', async () => {
  const { child, exited } = start(
    `exec script -qec "echo ready; read go; exec ${runNode}" /dev/null`
  )
  let output = ''
  child.stdout.on('data', text => (output += text))
  await expect.poll(() => output).toContain('ready')
  child.stdin.write('\x13\n')
  await expect.poll(() => shell(`${ringset} node list ${remote}`)).toContain('n2 running')
  expect(output).not.toContain('node_started')
  child.stdin.write('\x11')
  await expect.poll(() => output).toContain('node_started')
  child.stdin.write('\x03')
  await exited
})
