import { execFileSync } from 'node:child_process'
import { readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { dataFolder } from '@ringset/control/config'
import type { ClusterSample } from '@ringset/control/interface'
import { statusWith } from '@ringset/test/support/control-messages.ts'
import { testDeployment } from '@ringset/test/support/deployment.ts'
import { expect, it } from 'vitest'
import { deploymentChecks } from '../doctor/deployment-checks.ts'
import { mustKeepGuarantees } from '../machines/consent.ts'
import { type InitOptions, updateDeployment } from './deploy.ts'
import { write } from './deploy-folder.ts'
import { readSources } from './revisions.ts'
import { render } from './templates.ts'

/** Use multicast addresses, to which a TCP connection fails immediately. */
const hosts = ['224.0.0.1', '224.0.0.2', '224.0.0.3']
const folder = { kind: 'folder', path: '/mnt/files' } as const

async function edited(store: InitOptions['store'], file: string, from: RegExp, to: string) {
  const { directory, read } = await testDeployment(3, { hosts, ...(store && { store }) })
  const sources = readSources(directory)
  expect(read(file)).toMatch(from)
  write(join(directory, file), read(file).replace(from, to))
  return (acceptsRisk = false) =>
    mustKeepGuarantees({ directory, acceptsRisk, onWarning() {} }, { sources, hasData: true })
}

it.each([
  [/\/mnt\/files/, '/mnt/other', 'ringset deploy files move'],
  [/(?<=router, set: s1, replica: )3/, '4', 'replicas cannot be renumbered']
])('the edit of %s to %s needs consent', async (from, to, text) => {
  const check = await edited(folder, 'cluster.yaml', from, to)
  await expect(check()).rejects.toThrow(text)
  await check(true)
})

it.each([
  [/^cluster:/m, '$&\n  proxyProtocolFrom: [224.0.0.0/24]', 'no PROXY header'],
  [/^entry:/m, '$&\n  oidc: { issuer: "https://id.test", clientId: x }', 'is accounts']
])('the edit of %s to %j is refused', async (from, to, text) => {
  await expect((await edited(folder, 'cluster.yaml', from, to))(true)).rejects.toThrow(text)
})

it('a first store and a foreign load balancer need no consent', async () => {
  const lines = 'files: { folder: /mnt/files }\n$&\n  proxyProtocolFrom: [10.1.0.0/24]'
  await (await edited(undefined, 'cluster.yaml', /^cluster:/m, lines))()
})

it('SeaweedFS cannot be dropped while the files are in it', async () => {
  const check = await edited({ kind: 'seaweedfs' }, 'setup.yaml', /seaweedfs:(\n +- .*)+/, '')
  await expect(check(true)).rejects.toThrow('restore that entry')
})

it('`doctor` names the secrets that have changed since the last installation', async () => {
  const { directory } = await testDeployment(1)
  const texts = (...revisions: number[]) => {
    const nodes = revisions.map(installedRevision => ({
      status: statusWith({ installedRevision })
    }))
    const sample = { nodes } as unknown as ClusterSample
    return deploymentChecks(dataFolder(directory), sample).map(({ text }) => text)
  }
  const named = [expect.stringMatching(/not installed: secrets\/environment$/)]
  write(join(directory, 'pki/operator-ann.pem'), 'a')
  await updateDeployment(directory)
  expect(texts(1)).toEqual([])
  write(join(directory, 'secrets/environment'), 'A=1')
  expect(texts(1)).toEqual(named)
  await updateDeployment(directory)
  await updateDeployment(directory)
  expect(texts(3, 2)).toEqual(named)
  expect(texts(3, 0)).toEqual([])
})

it('an installation deletes only the files that an earlier one has installed', async () => {
  const { directory } = await testDeployment(1)
  const target = join(directory, 'target')
  const cwd = join(directory, 'machine')
  const script = `${render('functions.sh')}
    note_files secrets store; cp -R secrets "$target"; remove_former_files`
  const install = () => {
    execFileSync('sh', ['-euc', script], { cwd, env: { ...process.env, target } })
    return readdirSync(join(target, 'secrets')).sort()
  }
  write(join(target, 'secrets/foreign'), 'a')
  for (const name of ['kept', 'old key']) write(join(cwd, 'secrets', name), 'a')
  expect(install()).toEqual(['foreign', 'kept', 'old key'])
  rmSync(join(cwd, 'secrets/old key'))
  expect(install()).toEqual(['foreign', 'kept'])
})
