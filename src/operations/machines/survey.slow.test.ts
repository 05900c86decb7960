import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { version } from '@ringset/base'
import { testDeployment } from '@ringset/test/support/deployment.ts'
import { expect, it, onTestFinished } from 'vitest'
import { updateDeployment } from '../deploy/deploy.ts'
import { write } from '../deploy/deploy-folder.ts'
import {
  changeLines,
  conflictOf,
  mustBeFit,
  mustKeepData,
  type Survey,
  storeProblems,
  warnAboutSizes
} from './survey.ts'

const host = '10.0.0.1'
const fresh: Survey = {
  ...{
    revisions: '',
    sources: '',
    change: '',
    config: '',
    trust: '',
    data: '',
    nodes: '',
    backups: '',
    command: '',
    processes: '',
    serviceFiles: '',
    weed: ''
  },
  host,
  version,
  platform: 'Linux x86_64\n',
  cores: '2\n',
  memory: 'MemTotal:  985000 kB\n',
  disk: 'Filesystem 1024-blocks Used Available Capacity Mounted on\n/dev/vda 30000000 1000 20000000 1% /\n',
  sockets: '',
  users: 'ringset:x:999:999::/nonexistent:/usr/sbin/nologin\n',
  unknownHosts: ''
}

/** The first machine after an installation from this folder. */
async function installedFrom(directory: string): Promise<Survey> {
  const { folder } = (await updateDeployment(directory)).machines[0]!
  const read = (name: string) => readFileSync(join(folder, name), 'utf8')
  return {
    ...fresh,
    revisions: read('revisions'),
    sources: read('sources.json'),
    config: read('cluster.yaml'),
    trust: read('proxy/ca.pem')
  }
}

const siteOf = (directory: string) => ({
  directory,
  shell: async () => '',
  archive: undefined,
  mayDowngrade: false,
  timeoutMs: 0,
  onProgress() {},
  onWarning() {}
})

it('refuses a copy that is older, even after more edits, and a folder of another deployment', async () => {
  const { directory, paths, read } = await testDeployment(1)
  const copy = mkdtempSync(join(tmpdir(), 'ringset-deploy-'))
  onTestFinished(() => rmSync(copy, { recursive: true }))
  cpSync(directory, copy, { recursive: true })
  const text = read('cluster.yaml')
  const first = await installedFrom(directory)
  write(paths.config, `${text}files: { folder: /mnt/files }\n`)
  write(join(paths.otherSecrets, 'key'), 'not to be shown')
  expect(changeLines(siteOf(directory), [first])).toEqual([
    `changes on ${host}:`,
    '  cluster.yaml:',
    '  + files: { folder: /mnt/files }',
    '  secrets/key is new'
  ])
  const second = await installedFrom(directory)
  for (const found of [fresh, first, second]) expect(conflictOf(directory, found)).toBeUndefined()
  for (const comment of ['', '# one\n', '# two\n']) {
    write(join(copy, 'cluster.yaml'), text + comment)
    await updateDeployment(copy)
    expect(conflictOf(copy, second)).toContain('is older')
  }
  const other = await testDeployment(1)
  expect(conflictOf(other.directory, second)).toContain('a different deployment')

  const ofFormerVersion = { ...second, revisions: '', sources: '' }
  expect(conflictOf(directory, ofFormerVersion)).toBeUndefined()
  expect(conflictOf(copy, ofFormerVersion)).toContain('is older')
  expect(conflictOf(other.directory, ofFormerVersion)).toContain('a different deployment')
})

it('refuses to start a renamed node, or a cluster that has lost its data', async () => {
  const { directory } = await testDeployment(1)
  const inUse = { ...(await installedFrom(directory)), nodes: 'm1\n', backups: 'index\n' }
  const check = (found: Survey) => () => mustKeepData(siteOf(directory), [found])
  for (const found of [fresh, inUse, { ...inUse, nodes: '', backups: '' }]) {
    expect(check(found)).not.toThrow()
  }
  expect(check({ ...inUse, nodes: '' })).toThrow('ringset restore')
  write(join(directory, 'cluster.yaml'), inUse.config.replace('id: m1\n', 'id: chat\n'))
  expect(check(inUse)).toThrow('belongs to node m1')
})

it('checks the ports, the DNS, the disk, the memory and the version of a machine', async () => {
  const direct = await testDeployment(1)
  const behind = await testDeployment(1, { behind: 'caddy' })
  const check =
    (found: Partial<Survey>, { directory } = direct) =>
    () =>
      mustBeFit(siteOf(directory), [{ ...fresh, ...found }])
  const https = (uid: number) => ({
    sockets: ` 0: 00000000:01BB 00000000:0000 0A 00000000:00000000 00:00000000 00000000 ${uid} 0 1\n`
  })
  expect(check(https(0))).toThrow('port 443')
  expect(check(https(999))).not.toThrow()
  expect(check(https(0), behind)).not.toThrow()
  expect(check({ unknownHosts: 'b.example.com\n' })).toThrow('cannot resolve b.example.com')
  expect(check({ memory: 'MemTotal: 480000 kB' })).toThrow('needs 1 GiB')
  const full = { disk: '/dev/vda 30000000 29900000 100000 99% /' }
  expect(check(full)).toThrow('98 MiB free')
  expect(check({ ...full, data: '/var/lib/ringset/nodes' })).not.toThrow()
  expect(check({ version: '' })).toThrow('archive for Linux x86_64')
})

it('warns about a machine with other cores than planned, or too little memory', async () => {
  const planned = await testDeployment(1, { cores: 4, sets: 3, processes: 'set' })
  const unplanned = await testDeployment(1)
  const warnings = (found: Partial<Survey>, { directory } = planned) => {
    const texts: string[] = []
    const site = { ...siteOf(directory), onWarning: (text: string) => texts.push(text) }
    warnAboutSizes(site, [{ ...fresh, memory: 'MemTotal: 3900000 kB', ...found }])
    return texts.join('\n')
  }
  expect(warnings({ cores: '4\n' })).toBe('')
  expect(warnings({ cores: '' })).toBe('')
  expect(warnings({ cores: '2\n' })).toMatch(/2 cores.*planned for 4.*4 processes compete/)
  expect(warnings({ cores: '16\n' })).toContain('`ringset set add --processes gateway`')
  expect(warnings({ cores: '4\n', memory: fresh.memory })).toContain('memory for 4 processes')
  expect(warnings({ cores: '2\n' }, unplanned)).toBe('')
  expect(warnings({ cores: '4\n' }, unplanned)).toContain('runs one process')
  expect(warnings({ cores: '4\n', data: '/var/lib/ringset/nodes' }, unplanned)).toBe('')
})

it.each([
  ['', '', 'install the SeaweedFS'],
  ['version 30GB 4.09  linux amd64\n', '', '4.09 is too old'],
  ['version 8000GB 3.97 76452ab59 linux arm64\n', '', '3.97 is too old'],
  ['version 30GB 4.09  linux amd64\n', '/var/lib/ringset-store\n', undefined],
  ['version 30GB 4.18  linux amd64\n', '', undefined],
  ['version 30GB 4.100 14ec26e linux amd64\n', '', undefined]
])('judges SeaweedFS %j with the data %j', (weed, data, problem) => {
  expect(storeProblems({ weed, data })).toEqual(problem ? [expect.stringContaining(problem)] : [])
})
