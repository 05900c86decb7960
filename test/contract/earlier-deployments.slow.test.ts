import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { compareVersions } from '@ringset/base'
import { checkConfigText } from '@ringset/control/config'
import { initDeployment, updateDeployment } from '@ringset/operations/deploy'
import { describe, expect, it, onTestFinished } from 'vitest'
import { createProgram, leavesOf } from '../../cmd/program.ts'
import { readSources } from '../../src/operations/deploy/revisions.ts'
import { earlierConfig, modernized } from '../../src/operations/machines/earlier-config.ts'
import { writeDraft } from '../../src/operations/restore/draft.ts'
import { fileOf, releaseConfig, releases } from '../releases/release-cluster.ts'

const leaves = leavesOf(await createProgram())
const removedSetting = 'raft: { tickMs: 20 }\n'

function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'ringset-earlier-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  return folder
}

describe.each(releases)('a deployment of version %s', version => {
  const files: Record<string, string> = JSON.parse(
    `${gunzipSync(readFileSync(fileOf(version, 'deployment.json.gz')))}`
  )
  const config = files['cluster.yaml']!

  /** The recorded configuration, with new secrets. */
  async function deployment(text: string): Promise<string> {
    const directory = join(temporaryFolder(), 'deploy')
    const hosts = ['10.0.0.1', '10.0.0.2', '10.0.0.3']
    const publicUrl = 'https://chat.example.com'
    await initDeployment({
      directory,
      name: 'production',
      hosts,
      publicUrl,
      sets: 3,
      calls: true,
      store: { kind: 'seaweedfs' }
    })
    writeFileSync(join(directory, 'cluster.yaml'), text)
    writeFileSync(join(directory, 'setup.yaml'), files['setup.yaml']!)
    return directory
  }

  it('calls only commands and options that exist', () => {
    const lines = Object.values(files).flatMap(text =>
      [...text.matchAll(/^[^#\n]*(?:env|exec|^ *) ?ringset ([a-z][^\n;&|]*)/gm)].map(
        match => match[1]!
      )
    )
    // The changelog tells operators to reinstall a relay whose unit is from before 5.0.0.
    const formerRelay = 'relay run /etc/ringset-relay'
    const isReinstalled = compareVersions(version, '5.0.0') < 0
    expect(lines).toContain(isReinstalled ? formerRelay : `deploy ${formerRelay}`)
    expect(lines.length).toBeGreaterThan(3)
    for (const line of lines) {
      if (isReinstalled && line === formerRelay) continue
      const words = line.split(' ')
      const [, command] =
        leaves.find(([name]) => `${words.join(' ')} `.startsWith(`${name} `)) ?? []
      expect(command?.parseOptions(words).unknown, line).toEqual([])
    }
  })

  it('has all its units and scripts rewritten', async () => {
    const directory = await deployment(config)
    await updateDeployment(directory)
    const installed = Object.keys(files).filter(path => path.startsWith('machines/'))
    expect(installed.length).toBeGreaterThan(8)
    expect(installed.filter(path => !existsSync(join(directory, path)))).toEqual([])
  })

  it('is refused unchanged, with the line, if it has a removed setting', async () => {
    const directory = await deployment(config + removedSetting)
    const before = readSources(directory, ['.'])
    const line = config.split('\n').length
    await expect(updateDeployment(directory)).rejects.toThrow(`cluster.yaml:${line}:`)
    expect(readSources(directory, ['.'])).toEqual(before)
    // The checks of the upgrade still need the copy on the machines, after the line was deleted.
    expect(earlierConfig(config + removedSetting)).toEqual(checkConfigText(config).config)
  })

  it('is restored from a backup that has a removed setting', async () => {
    const sources = readSources(await deployment(config + removedSetting))
    const [target, draft] = [temporaryFolder(), join(temporaryFolder(), 'draft')]
    const stored = { sources, revisions: '', unverified: [] }
    const { warnings } = await writeDraft(target, draft, {} as never, stored)
    expect(warnings.join()).toContain('`raft.tickMs` is not a setting')
    expect(checkConfigText(readFileSync(join(draft, 'cluster.yaml'), 'utf8')).problems).toEqual([])
  })
})

it('a stored configuration that admitted everyone with an empty list keeps its meaning', async () => {
  const { config } = await releaseConfig()
  const oidc = { issuer: 'https://id.test', clientId: 'ringset' }
  const entry = { signIn: 'oidc', publicUrl: 'https://a.test', oidc }
  const [plain, text] = [JSON.stringify(config), JSON.stringify({ ...config, entry })]
  expect(earlierConfig(text)?.entry.oidc.admission.values).toEqual(['*'])
  expect(modernized(text).changes).toHaveLength(1)
  expect(modernized(plain)).toEqual({ text: plain, changes: [] })
})
