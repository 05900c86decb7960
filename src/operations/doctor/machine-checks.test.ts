import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { dataFolder, parseConfig } from '@ringset/control/config'
import type { Finding } from '@ringset/control/health'
import { prepareSecrets } from '@ringset/control/pki'
import { afterAll, describe, expect, it } from 'vitest'
import { OpenChanges } from '../launch/open-changes.ts'
import { wholeClusterConfig } from '../launch/whole-cluster.ts'
import {
  configuration,
  diskSpace,
  drills,
  ended,
  fileLimit,
  forgottenNodes,
  locks
} from './machine-checks.ts'
import { secretFiles } from './security-checks.ts'

const root = mkdtempSync(join(tmpdir(), 'ringset-doctor-'))
afterAll(() => rmSync(root, { recursive: true, force: true }))
const folder = dataFolder(root)
const config = parseConfig(await wholeClusterConfig(['s1']))
const levels = (findings: readonly Finding[]): string[] => findings.map(({ level }) => level)

describe('the checks of a machine', () => {
  it('include the limit of open files', () => {
    expect(fileLimit(config, 1_024).level).toBe('ok')
    const open = {
      ...config,
      nodes: config.nodes.map(node => ({ ...node, listenHost: '0.0.0.0' }))
    }
    expect(fileLimit(open, 55_000).level).toBe('ok')
    expect(fileLimit(open, Number.POSITIVE_INFINITY).level).toBe('ok')
    expect(fileLimit(open, 50_100)).toMatchObject({
      level: 'warn',
      text: expect.stringMatching(/50100 files, .* 49\d{3} clients/),
      remedy: expect.stringContaining('LimitNOFILE')
    })
    expect(fileLimit(undefined, 1_024).level).toBe('ok')
  })

  it('require twice the reserve of free disk space', () => {
    const { reserveBytes } = config.storage
    const at = (share: number) => diskSpace(folder, config, share * reserveBytes).level
    expect([2, 1.9, 1, 0.9].map(at)).toEqual(['ok', 'warn', 'warn', 'fail'])
    expect(diskSpace(dataFolder(join(root, 'not/there')), undefined).level).toBe('ok')
  })
})

describe('the checks of a data directory', () => {
  it('include the content and permissions of secrets', async () => {
    expect(secretFiles(folder)).toMatchObject([{ level: 'ok', text: 'none yet' }])
    mkdirSync(folder.nodeFolder('s1-a'), { recursive: true })
    expect(levels(secretFiles(folder))).toEqual(['fail'])
    await prepareSecrets(root, { nodes: [] })
    expect(levels(secretFiles(folder))).toEqual(['ok'])
    chmodSync(folder.secretFile, 0o640)
    expect(secretFiles(folder)).toMatchObject([
      { level: 'fail', remedy: `chmod 600 ${folder.secretFile}` }
    ])
    chmodSync(folder.secretFile, 0o600)
    writeFileSync(folder.credentialFile, 'short')
    expect(secretFiles(folder)).toMatchObject([{ level: 'fail', check: 'secrets' }])
  })

  it('include the reason why a node has exited', () => {
    mkdirSync(folder.nodeFolder('s1-b'), { recursive: true })
    const log = folder.nodeLogFile('s1-b')
    writeFileSync(log, '{"event":"x"}\nerror DISK_FAILED: the disk is full.\n')
    expect(ended('s1-b', folder).text).toMatch(/node\.log: error DISK_FAILED: the disk is full\.$/)
    writeFileSync(log, 'error DISK_FAILED: the disk is full.\n{"event":"killed later"}\n')
    expect(ended('s1-b', folder).text).toMatch(/node\.log$/)
    writeFileSync(log, '{"event":"node_stopping"}\n{"level":"info","event":"node_stopped"}\n')
    expect(ended('s1-b', folder)).toMatchObject({ level: 'warn', text: 'node s1-b was stopped' })
    rmSync(folder.nodeFolder('s1-b'), { recursive: true })
  })

  it('include stale locks and an unfinished `set add`', () => {
    expect(levels(locks(folder))).toEqual(['ok'])
    writeFileSync(folder.lockFile, String(process.pid))
    expect(levels(locks(folder))).toEqual(['ok'])
    writeFileSync(folder.lockFile, '999999999')
    writeFileSync(folder.rollLockFile, 'junk')
    writeFileSync(folder.setAddFile, 's3\n')
    const found = locks(folder)
    expect(levels(found)).toEqual(['warn', 'warn', 'warn'])
    expect(found[0]!.text).toContain('lock left by process 999999999')
    expect(found[2]!.remedy).toContain('ringset set add s3')
  })

  it('include changes that a drill has not undone', () => {
    expect(drills(folder)).toEqual([])
    const changes = new OpenChanges(folder, { scenario: 'harsh' })
    changes.begin([
      { kind: 'node', id: 's1-a' },
      { kind: 'slot', id: '7', home: 's2' }
    ])
    const runs = expect.stringMatching(/^harsh is running on this cluster/)
    expect(drills(folder)).toMatchObject([{ level: 'warn', text: runs }])
    const dead = readFileSync(folder.drillFile, 'utf8').replace(`"${process.pid} `, '"999999999 ')
    writeFileSync(folder.drillFile, dead)
    const text =
      'harsh exited without undoing its changes: nodes killed or paused: s1-a; slots moved to other sets: 1'
    const remedy = 'ringset chaos undo'
    expect(drills(folder)).toEqual([{ check: 'drills', level: 'fail', text, remedy }])
    for (const damaged of [dead.slice(0, 20), dead.replace('[', '[null,')]) {
      writeFileSync(folder.drillFile, damaged)
      expect(drills(folder)).toMatchObject([
        { level: 'fail', remedy: expect.stringContaining('delete the file') }
      ])
    }
    changes.end(changes.of('node'))
    changes.end(changes.of('slot'))
    expect(drills(folder)).toEqual([])
  })

  it('include folders of unknown nodes', () => {
    expect(forgottenNodes(folder, config)).toEqual([])
    mkdirSync(folder.nodeFolder('s9-a'))
    expect(forgottenNodes(folder, config)).toMatchObject([
      { level: 'warn', text: expect.stringMatching(/configuration: s9-a$/) }
    ])
    expect(forgottenNodes(dataFolder(join(root, 'none')), config)).toEqual([])
  })

  it('include problems and warnings of the configuration', () => {
    const file = join(root, 'config.yaml')
    expect(configuration(file)).toMatchObject({ config: undefined, findings: [{ level: 'fail' }] })
    writeFileSync(file, 'cluster: {name: x, colour: red}\nsets: []\nnodes: []\n')
    expect(levels(configuration(file).findings)).toEqual(['fail', 'fail', 'fail'])
    writeFileSync(file, JSON.stringify(config))
    expect(configuration(file)).toMatchObject({ config, findings: [{ level: 'ok' }] })
    const nodes = config.nodes.map((node, i) => ({ ...node, zone: 'aabcde'[i] }))
    writeFileSync(file, JSON.stringify({ ...config, nodes }))
    expect(levels(configuration(file).findings)).toEqual(['warn'])
  })
})
