import { spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync
} from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { version } from '@ringset/base'
import { quoted } from '@ringset/operations/deploy'
import { freePorts } from '@ringset/operations/launch'
import { readJournal } from '@ringset/operations/machines'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { CommandLine } from '../../support/command-line.ts'
import { builtProgram } from '../../support/test-cluster.ts'

const folder = mkdtempSync(join(tmpdir(), 'ringset-restore-'))
const data = join(folder, 'data')
const cli = new CommandLine(folder, data)
const fromRepository = ['--repository', 'repository', '--recovery-key', 'key']
let unsigned: string
let advice: string
let first: string

const read = (path: string): string => readFileSync(join(folder, path), 'utf8')
const say = (text: string) => cli.json('send', '--as', 'ann', '--to', 'bob', `note-${text}`)
const backUp = async () => (await cli.json<{ name: string }>('backup', 'run')).name
const restore = (...words: string[]) => cli.json('restore', ...words, ...fromRepository, '--yes')

async function notes(...words: string[]) {
  const { stdout } = await cli.run('chat', 'history', '--as', 'ann', '--with', 'bob', ...words)
  return stdout.match(/(?<=note-)\w+/g)
}

async function writeConfig(name: string, backup: object): Promise<void> {
  const [peerPort, controlPort, tcpPort] = await freePorts(3)
  const roles = [
    { role: 'arbiter', replica: 1 },
    { role: 'router', set: 's1', replica: 1 },
    { role: 'transfer', id: 't1', set: 's1', tcpPort },
    { role: 'logic', id: 'l1', set: 's1' }
  ]
  const nodes = [{ id: 'n1', peerPort, controlPort, roles }]
  const config = {
    cluster: { name: 'restored', slotCount: 64 },
    sets: [{ id: 's1' }],
    nodes,
    backup
  }
  writeFileSync(join(folder, name), JSON.stringify(config))
}

beforeAll(async () => {
  const { recipient } = await cli.json('backup', 'keygen', 'key')
  const to = join(folder, 'repository')
  mkdirSync(to)
  await writeConfig('production.yaml', { to, recipients: [recipient] })
  await writeConfig('other.yaml', {})
  await cli.json('up', '-c', 'production.yaml', '--detach')
  await say('kept')
  unsigned = await backUp()
  advice = (await cli.run('doctor')).stdout
  await cli.json('backup', 'signing-key', 'key')
  first = await backUp()
  await say('lost')
})

afterAll(async () => {
  cli.close()
  for (const name of ['data', 'trial']) await cli.run('down', '--data', name)
  rmSync(folder, { recursive: true, force: true })
})

it('changes nothing without confirmation, or after a refusal', async () => {
  const before = readdirSync(data)
  expect((await cli.run('restore', 'latest', ...fromRepository)).stdout).toMatch(
    /stop the current cluster.*Nothing was changed/s
  )
  await expect(cli.json('restore', 'latest', '--yes')).rejects.toThrow('BACKUP_KEY_MISSING')
  await expect(restore('latest', '--trial', '--again')).rejects.toThrow('which is not a trial')
  await expect(restore(first, '--until', '2020-01-01T00:00Z')).rejects.toThrow(
    '--until is earlier than'
  )
  expect(readdirSync(data)).toEqual(before)

  await cli.json('backup', 'create', 'plain', '--unencrypted')
  await expect(restore('plain', '-c', 'other.yaml', '--data', 'new')).rejects.toThrow('--secrets')
  expect(existsSync(join(folder, 'new'))).toBe(false)
  expect(await notes()).toEqual(['kept', 'lost'])
})

it('reads a backup from before the signing key only on request', async () => {
  expect(advice).toContain('signing-key')
  const { backups } = await cli.json<{ backups: object[] }>('backup', 'list')
  expect(backups).toMatchObject([
    { name: first, signature: 'valid', version, keptForDowngrade: false },
    { name: unsigned, signature: 'none' }
  ])
  const verify = ['backup', 'verify', unsigned, ...fromRepository]
  await expect(cli.json(...verify)).rejects.toThrow('BACKUP_UNSIGNED')
  expect(await cli.json(...verify, '--accept-unsigned')).toMatchObject({ signature: 'none' })
  await expect(restore(unsigned)).rejects.toThrow('BACKUP_UNSIGNED')
  await expect(restore(join('repository/backups', first))).rejects.toThrow('part of a repository')
  const plan = await cli.run('restore', unsigned, ...fromRepository, '--accept-unsigned')
  expect(plan.stdout).toMatch(/is\s+not\s+signed.*Nothing was changed/s)
})

it('encrypts a folder to the recovery key, and reads it only with that key', async () => {
  const { stdout } = await cli.run('backup', 'create', 'folder')
  expect(stdout).toContain(/age1\w+/.exec(read('key'))![0])
  const readable = (name: string) =>
    globSync(join(folder, name, '**'))
      .filter(path => statSync(path).isFile() && basename(path) !== 'index')
      .map(path => readFileSync(path))
      .some(bytes =>
        (bytes.readUInt16BE() === 0x1f8b ? gunzipSync(bytes) : bytes).includes('note-kept')
      )
  expect([readable('plain'), readable('folder')]).toEqual([true, false])
  await expect(cli.json('backup', 'verify', 'folder')).rejects.toThrow('BACKUP_KEY_MISSING')
  const key = ['--recovery-key', 'key']
  expect(await cli.json('backup', 'verify', 'folder', ...key)).toMatchObject({ signature: 'valid' })
  const plan = await cli.run('restore', first, ...fromRepository, '--newer', 'folder', '--json')
  const { atMs } = await cli.json<{ atMs: number }>('backup', 'verify', 'folder', ...key)
  expect(plan.stdout).toContain(new Date(atMs).toISOString())

  const place = ['--trial', '-c', 'other.yaml', '--data', 'copy', '--secrets', data]
  onTestFinished(async () => void (await cli.run('down', '--data', 'copy')))
  await cli.json('restore', 'folder', ...key, ...place, '--yes')
  expect(await notes('--data', 'copy')).toEqual(['kept', 'lost'])
})

it('runs a trial beside production, and never promotes it', async () => {
  await restore('latest', '--trial', '-c', 'other.yaml', '--data', 'trial')
  expect(await notes('--data', 'trial')).toEqual(['kept'])
  await expect(restore('--stores-only', '--data', 'trial')).rejects.toThrow('a trial cannot enter')
  await cli.json('down', '--data', 'trial')
})

it('continues after it was killed, and a rerun after success keeps the new messages', async () => {
  for (const step of ['staged', 'installed']) {
    const running = cli.start('restore', 'latest', ...fromRepository, '--yes')
    const poll = expect.poll(() => readJournal(data)?.step, { interval: 5, timeout: 60_000 })
    await poll.toBeOneOf([step, 'installed'])
    running.signal('SIGKILL')
    await running.finished
  }
  await expect(restore('latest', '--trial')).rejects.toThrow('is unfinished')
  const { clusterId, replacedName } = readJournal(data)!
  expect(await restore('latest')).toMatchObject({ clusterId, changed: true })
  expect(await cli.status()).toMatchObject({ clusterId, mode: 'production' })
  expect(readdirSync(data).filter(name => /^(replaced|restoring)-/.test(name))).toEqual([
    replacedName
  ])

  await say('new')
  expect(await restore('latest')).toMatchObject({ clusterId, changed: false })
  await expect(restore(first, '--break-in')).rejects.toThrow('add --again')
  await backUp()
  await expect(restore('latest')).rejects.toThrow('add --again')
  await restore('--stores-only', 'latest')
  expect(await notes()).toEqual(['kept', 'new'])
})

it('needs only the repository and the key, and does not bring back a retired secret', async () => {
  const retired = read('data/secret')
  await cli.json('down')
  writeFileSync(join(data, 'secret'), `${'ab'.repeat(32)}\n`)
  await cli.json('up', '--detach')
  await backUp()
  const secrets = () => [read('data/secret'), read('data/pki/authority.pem')]
  const before = secrets()
  await cli.json('down')
  rmSync(data, { recursive: true })

  await restore(first)
  expect(secrets()).toEqual(before)
  expect(secrets()).not.toContain(retired)
  expect(await notes()).toEqual(['kept'])
})

it('replays a revocation that is made while the plan awaits its confirmation', async () => {
  for (const name of ['valid-key', 'leaked-key'])
    await cli.json('app', 'key', 'create', name, '--scope', 'messages:read')
  const words = [builtProgram, 'restore', await backUp(), ...fromRepository, '--data', data]
  // `script` gives the command a terminal, so that it prompts.
  const line = [process.execPath, ...words].map(quoted).join(' ')
  const terminal = spawn('script', ['-qefc', line, 'terminal.txt'], { cwd: folder })
  onTestFinished(() => void terminal.kill())
  await expect.poll(() => read('terminal.txt'), { timeout: 60_000 }).toContain('Proceed?')
  await cli.json('app', 'key', 'revoke', '--yes', 'leaked-key')
  terminal.stdin.write('y\n')
  const [code] = await once(terminal, 'exit')
  expect(code, read('terminal.txt')).toBe(0)
  expect(read('terminal.txt')).toContain('is serving')
  expect((await cli.run('app', 'key', 'list')).stdout.match(/\w+-key/g)).toEqual(['valid-key'])
})

it('after a break-in, the old secret, certificates and recovery key are useless', async () => {
  await cli.json('deploy', 'pki', 'issue', 'backend', 'intruder')
  const secret = read('data/secret')
  writeFileSync(join(folder, 'stolen'), read('data/credential'))
  expect(await restore(first, '--break-in', '--again')).toMatchObject({
    recoveryKey: join(data, 'recovery-key.txt')
  })
  expect(await notes()).toEqual(['kept'])
  expect(read('data/secret')).not.toContain(secret.trim())
  expect(readdirSync(join(data, 'pki'))).not.toContain('backend-intruder.pem')
  await cli.json('app', 'key', 'list')
  await expect(cli.json('app', 'key', 'list', '--credential', 'stolen')).rejects.toThrow()
  const name = await backUp()
  await cli.json('backup', 'verify', name)
  const verifying = cli.json('backup', 'verify', name, ...fromRepository, '--data', 'none')
  await expect(verifying).rejects.toThrow('BACKUP_KEY_MISSING')
})

it('does not reinstate the secrets from before a break-in for lack of the new key', async () => {
  await cli.json('down')
  const words = ['restore', first, ...fromRepository, '--data', 'new', '--dry-run']
  await expect(cli.json(...words)).rejects.toThrow(/BACKUP_KEY_MISSING.*--break-in/s)
  await cli.json(...words, '--break-in')
  await cli.json(...words, '--secrets', 'data')
  writeFileSync(join(folder, 'both'), `${read('key')}${read('data/recovery-key.txt')}`, {
    mode: 0o600
  })
  await cli.json(...words, '--recovery-key', 'both')
})

it('lets the former data expire, and an erasure says until when it remains', async () => {
  await cli.run('up', '--detach')
  const { leftovers } = await cli.json<{ leftovers: { path: string; expiresAt: string }[] }>(
    ...['user', 'erase', 'ann', '--yes']
  )
  const days = leftovers.map(({ path, expiresAt }) => [
    basename(path),
    Math.round((Date.parse(expiresAt) - Date.now()) / 86_400_000)
  ])
  expect(days).toContainEqual([readJournal(data)!.replacedName, 90])
})
