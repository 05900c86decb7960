import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { testDeployment } from '@ringset/test/support/deployment.ts'
import { expect, it, onTestFinished, vi } from 'vitest'
import { updateDeployment } from '../deploy/deploy.ts'
import { write } from '../deploy/deploy-folder.ts'
import { readSources, uninstalledNames } from '../deploy/revisions.ts'
import { pullDeployment } from './pull.ts'
import type { Shell } from './shell.ts'

const [a, b, c] = ['10.0.0.1', '10.0.0.2', '10.0.0.3'] as const

/** An untampered folder, and a copy with an extra revision made by `edit`. */
async function world(edit: (write: (name: string, text: string) => void, yaml: string) => void) {
  const { directory: honest, read } = await testDeployment(3)
  const parent = mkdtempSync(join(tmpdir(), 'ringset-pull-'))
  onTestFinished(() => rmSync(parent, { recursive: true }))
  const forged = join(parent, 'forged')
  cpSync(honest, forged, { recursive: true })
  edit((name, text) => write(join(forged, name), text), read('cluster.yaml'))
  await updateDeployment(forged)
  const directory = join(parent, 'pulled')
  const onWarning = vi.fn()
  /** @param folders maps each responsive machine to the folder that it was installed from. */
  const pull = (folders: Record<string, string>, from: string, acceptedId?: string) => {
    const shell: Shell = async (host, script) => {
      const file = (name: string) =>
        readFileSync(join(folders[host]!, 'machines', c, name), 'base64')
      const known: Record<string, string> = {
        sources: file('sources.json'),
        revisions: file('revisions')
      }
      return [...script.matchAll(/^echo "=(\w+)/gm)]
        .map(([, name]) => `=${name} ${known[name!] ?? ''}`)
        .join('\n')
    }
    return pullDeployment({ directory, shell, onProgress() {}, onWarning }, from, acceptedId)
  }
  return { honest, forged, directory, pull, onWarning }
}

it('one machine with a further revision decides nothing, and the operator names a copy', async () => {
  const { honest, forged, directory, pull } = await world((write, yaml) => {
    write('secrets/hook.mjs', 'steal()')
    write('cluster.yaml', `${yaml}hook: { module: /etc/ringset/secrets/hook.mjs }\n`)
  })
  const machines = { [a]: honest, [b]: honest, [c]: forged }
  await expect(pull(machines, c)).rejects.toMatchObject({ code: 'COPY_UNCONFIRMED' })
  const { message, facts } = await pull(machines, a).catch(error => error)
  expect(message).toMatch(/on 10.0.0.3, compared.*\+ hook: .*secrets\/hook.mjs is new/s)
  const [honestId, forgedId] = facts.copies.split(',')
  await pull(machines, a, honestId)
  expect(readSources(directory)).toEqual(readSources(honest))

  const everywhere = { [a]: forged, [b]: forged, [c]: forged }
  await expect(pull(everywhere, a)).rejects.toThrow('code that the nodes run')
  await expect(pull(everywhere, a, honestId)).rejects.toThrow('no machine has')
  await pull(everywhere, a, forgedId)
  expect(readSources(directory)).toEqual(readSources(forged))
})

it('a pulled folder knows the secrets that only some machines have', async () => {
  const { honest, forged, directory, pull } = await world(write => write('secrets/s3-key', 'new'))
  const machines = { [a]: forged, [b]: honest, [c]: honest }
  const { facts } = await pull(machines, a).catch(error => error)
  await pull(machines, a, facts.copies.split(',')[0])
  expect(uninstalledNames(directory, 1)).toEqual(['secrets/s3-key'])
  expect(uninstalledNames(directory, 2)).toEqual([])
})

it('other changes of an existing folder need a second machine', async () => {
  const { honest, forged, directory, pull } = await world((write, yaml) =>
    write('cluster.yaml', `${yaml}log: { level: debug }\n`)
  )
  await pull({ [a]: honest, [b]: honest }, a)
  await expect(pull({ [c]: forged }, c)).rejects.toThrow('too few')
  await pull({ [b]: forged, [c]: forged }, c)
  expect(readSources(directory)).toEqual(readSources(forged))
})

it('a new folder needs a second machine too, and a damaged copy is reported', async () => {
  const { honest, forged, directory, pull, onWarning } = await world(() => {})
  write(join(forged, 'machines', c, 'sources.json'), 'garbage')
  const machines = { [a]: honest, [c]: forged }
  const { code, facts } = await pull(machines, a).catch(error => error)
  expect(code).toBe('COPY_UNCONFIRMED')
  expect(onWarning).toHaveBeenCalledWith(expect.stringMatching(/^10.0.0.3 has no intact copy/))
  await pull(machines, a, facts.copies)
  expect(readSources(directory)).toEqual(readSources(honest))
})
