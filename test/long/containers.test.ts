import { execFileSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Pki } from '@ringset/control/pki'
import { initDeployment, quoted, updateDeployment } from '@ringset/operations/deploy'
import { expect, it, onTestFinished } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { write } from '../../src/operations/deploy/deploy-folder.ts'
import { hangTimeoutMs } from '../support/hang-timeout.ts'
import { runOnMachines } from '../support/machines.ts'
import { programPath } from '../support/programs.ts'
import { readText, root } from '../tidy/files.ts'

/*
 * No container engine is needed: machines/container.sh gives a process the user, the variables, the
 * volumes and the read-only root that Compose or Helm has computed for it.
 */

interface Container {
  readonly words: readonly string[]
  readonly variables: Readonly<Record<string, string>>
  /** `source` is a path in the world, or empty for the data volume. */
  readonly volumes: readonly { source: string; target: string; isReadOnly: boolean }[]
}

const runSeconds = hangTimeoutMs(400_000) / 1_000
const timeout = (runSeconds + 20) * 1_000
const publicUrl = 'https://chat.example.com'
const image = readText('cluster-configs/deploy/Containerfile')
const imageVariables = Object.fromEntries(
  [...image.matchAll(/(RINGSET_\w+)=(\S+)/g)].map(found => found.slice(1))
)

function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'ringset-containers-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  return folder
}

/** Writes `run/MACHINE/NAME`. Arguments of that script replace those of the container. */
function writeLauncher(folder: string, machine: string, name: string, container: Container): void {
  const variables = Object.entries({ ...imageVariables, ...container.variables }).map(pair =>
    pair.join('=')
  )
  const volumes = container.volumes.map(
    one => `${one.source}:${one.target}:${one.isReadOnly ? 'ro' : 'rw'}`
  )
  const script = `[ $# -gt 0 ] || set -- ${container.words.map(quoted).join(' ')}
    exec unshare --mount sh /mnt/ringset/test/support/machines/container.sh \\
      ${/^USER (.*)/m.exec(image)![1]} '${volumes.join(' ')}' ${variables.map(quoted).join(' ')} ringset "$@"`
  write(join(folder, 'run', machine, name), script)
}

async function expectRestore(folder: string, prelude: string): Promise<void> {
  const script = `${prelude}\n${readText('test/support/machines/containers.sh')}`
  const { code, transcript } = await runOnMachines(folder, script, runSeconds)
  expect(code, transcript).toBe(0)
  const read = (name: string) => readFileSync(join(folder, name), 'utf8')
  expect(read('restored.txt').match(/(?<=ann: ).*/g)).toEqual(['before the backup'])
  expect(read('doctor.txt')).not.toMatch(/systemctl|journalctl|sudo/)
}

it('Compose makes backups by itself, and restores one', { timeout }, async () => {
  const folder = temporaryFolder()
  const directory = join(folder, 'deploy')
  const hosts = ['10.99.0.1', '10.99.0.2', '10.99.0.3']
  await initDeployment({ directory, hosts, publicUrl, name: 'c', sets: 1 })
  write(join(directory, 'secrets', 'environment'), 'NO_PROXY=example.com\n')
  for (const [i, machine] of (await updateDeployment(directory)).machines.entries()) {
    const words = ['-f', join(machine.folder, 'compose.yaml'), 'config', '--format', 'json']
    const { services } = JSON.parse(
      execFileSync(programPath('Compose'), words, { encoding: 'utf8' })
    )
    for (const [name, service] of Object.entries({
      node: services[`m${i + 1}`],
      backup: services.backup
    })) {
      expect(service).toMatchObject({ read_only: true, environment: { NO_PROXY: 'example.com' } })
      writeLauncher(folder, 'abc'[i]!, name, {
        words: service.command,
        variables: service.environment,
        volumes: service.volumes.map((one: Record<string, string>) => ({
          source: one.type === 'volume' ? '' : one.source!.replace(folder, '/mnt/operator'),
          target: one.target,
          isReadOnly: one.read_only
        }))
      })
    }
  }
  const documented = /^docker compose run --rm -T backup (.*)/m.exec(
    readText('docs/operate/containers.md')
  )![1]
  await expectRestore(
    folder,
    `chown -R 1000:1000 deploy/machines/*/secrets
    cp deploy/recovery-key.txt .
    before_start() {
      [[ -z $backup ]] || inside $1 backup ${documented!.replace('NAME', '$backup').replace('m1', 'm$2')}
    }`
  )
})

it('the pods of the chart make backups by themselves, and restore one', { timeout }, async () => {
  const folder = temporaryFolder()
  const values = `image=ringset:1,publicUrl=${publicUrl},sets=1,restore.backup=NAME,restore.label=monday,restore.acceptUnsigned=true`
  const words = ['template', 'chat', join(root, 'cluster-configs/helm/ringset'), '--set', values]
  const text = execFileSync(programPath('Helm'), words, { encoding: 'utf8' })
  const manifests = parseAllDocuments(text).flatMap(document => document.toJS() ?? [])
  const pod = manifests.find(({ kind }) => kind === 'StatefulSet').spec.template.spec
  mkdirSync(join(folder, 'config'))
  const { data } = manifests.find(({ data }) => data?.['cluster.yaml'])
  writeFileSync(join(folder, 'config', 'cluster.yaml'), data['cluster.yaml'])
  const pki = new Pki(join(folder, 'keys'))
  pki.createSecret()
  await pki.createAuthority()
  for (const i of [0, 1, 2]) {
    const name = `chat-${i}`
    await pki.issue({ role: 'node', name, hosts: [] })
    for (const container of [...pod.initContainers, ...pod.containers]) {
      expect(container.securityContext.readOnlyRootFilesystem).toBe(true)
      writeLauncher(folder, 'abc'[i]!, container.name.replace('ringset', 'node'), {
        words: container.args.map((word: string) => word.replace('$(POD_NAME)', name)),
        variables: Object.fromEntries(
          container.env.map((one: Record<string, string>) => [one.name, one.value ?? name])
        ),
        volumes: container.volumeMounts.map((one: Record<string, string>) => ({
          source: one.name === 'data' ? '' : `/mnt/operator/${one.name}`,
          target: one.mountPath,
          isReadOnly: one.readOnly
        }))
      })
    }
  }
  for (const { path } of pod.volumes.find(({ secret }: { secret?: object }) => secret).secret.items)
    cpSync(join(folder, 'keys', path), join(folder, 'secrets', path))
  await expectRestore(
    folder,
    `chown -R 1000:1000 secrets
    for name in a b c; do
      printf '10.99.0.%s chat-%s.chat.default.svc.cluster.local\\n' 1 0 2 1 3 2 | ssh $name.example.com 'cat >>/etc/hosts'
    done
    before_start() {
      [[ -z $backup ]] || { sed -i "s/'NAME'/$backup/" run/$1/restore; inside $1 restore; }
    }`
  )
})
