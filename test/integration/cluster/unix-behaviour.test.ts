import { execFile } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { CommandLine } from '../../support/command-line.ts'
import { builtProgram } from '../../support/test-cluster.ts'
import { root } from '../../tidy/files.ts'

const folder = mkdtempSync(join(tmpdir(), 'ringset-unix-'))
const [data, renamed] = [join(folder, 'data'), join(folder, 'renamed')]
const cli = new CommandLine(folder, data, 120_000)

/** Runs a bash script, in which `ringset` is the built program. */
function shell(script: string) {
  const program = `ringset() { '${process.execPath}' '${builtProgram}' "$@" --data '${data}'; }`
  return promisify(execFile)('bash', ['--norc', '-c', `${program}\n${script}`])
}

beforeAll(async () => {
  await cli.json('up', '--detach', '--free-ports', '-c', join(root, 'cluster-configs/single.yaml'))
})

afterAll(async () => {
  if (existsSync(renamed)) renameSync(renamed, data)
  await cli.run('down')
  rmSync(folder, { recursive: true, force: true })
})

it('`listen` confirms no message that it could not write', async () => {
  const texts = ['one', 'two', 'three']
  const messages = texts.map(text => `messages=${JSON.stringify({ from: 'ann', to: 'bob', text })}`)
  await cli.json('api', 'send-messages', ...messages)
  await shell('ringset listen --as bob --json | true')
  await shell('ringset listen --as bob --count 1 | true')
  await expect(shell('ringset listen --as bob >/dev/full')).rejects.toThrow('cannot write')
  const { stdout } = await shell('ringset listen --as bob --count 3 --timeout 30')
  expect(stdout).toMatch(/one.*two.*three/s)
})

it('`node logs` prints the last lines, and stops following when its reader has exited', async () => {
  const { nodes } = await cli.json<{ nodes: { id: string }[] }>('node', 'list')
  const { stdout } = await shell(`ringset node logs ${nodes[0]!.id} --lines 2`)
  expect(stdout).toMatch(/^(\{.*\}\n){2}$/)
  await shell(`ringset node logs ${nodes[0]!.id} --follow | true`)
})

it('Ctrl-D at a confirmation means no', async () => {
  const line = `'${process.execPath}' '${builtProgram}' app key revoke shop --data '${data}'`
  const asking = promisify(execFile)('script', ['-qec', line, '/dev/null'])
  const { stdin, stdout } = asking.child
  stdout!.on('data', (text: string) => text.includes('[y/N]') && stdin!.write('\x04'))
  await expect(asking).rejects.toMatchObject({
    code: 1,
    stdout: expect.stringContaining('PLAN_UNCONFIRMED')
  })
})

it('after its directory is renamed, `up` refuses and `down` stops the cluster', async () => {
  const record = readFileSync(join(data, 'cluster.json'), 'utf8')
  const { id, pid } = JSON.parse(record).nodes[0]
  // A running node would notice the rename and exit by itself.
  await cli.json('node', 'pause', id)
  renameSync(data, renamed)
  expect((await cli.run('up', '--data', renamed)).stderr).toContain('ALREADY_RUNNING')
  expect(readFileSync(join(renamed, 'cluster.json'), 'utf8')).toBe(record)
  expect(await cli.json('down', '--data', renamed)).toMatchObject({ stopped: [{ pid }] })
  rmSync(data, { recursive: true, force: true })
})
