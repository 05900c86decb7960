import { existsSync, mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { RingsetError } from '../../base/errors.ts'
import { checkConfigText } from '../../config/config.ts'
import { type Deployment, updateDeployment } from '../deploy/deploy.ts'
import { hostsOf, isHost, pathsOf, write } from '../deploy/deploy-folder.ts'
import { parseSources } from '../deploy/revisions.ts'
import type { Site } from './site.ts'
import { survey } from './survey.ts'

/**
 * Rebuilds the folder of a deployment from its machine with the newest revision. Changes no
 * machine. Throws MACHINE_FAILED and USAGE.
 * @returns `formerFolder`: where the folder that existed is now.
 */
export async function pullDeployment(
  { directory, shell, onWarning }: Pick<Site, 'directory' | 'shell' | 'onWarning'>,
  host: string
): Promise<Deployment & { readonly formerFolder: string | undefined }> {
  const root = resolve(directory)
  const isUsed = existsSync(root) && readdirSync(root).length > 0
  if (isUsed && !existsSync(pathsOf(root).config)) {
    throw new RingsetError('USAGE', `${directory} is neither empty nor the folder of a deployment`)
  }
  let newest = await survey(shell, host)
  const asked = new Set([host])
  for (;;) {
    const { config } = checkConfigText(newest.config)
    const next = config && hostsOf(config).find(name => isHost(name) && !asked.has(name))
    if (next === undefined) break
    asked.add(next)
    const other = await survey(shell, next).catch(({ message }: Error) => onWarning(message))
    // An installation may have ended after some of the machines.
    if (other?.sources && other.revisions.startsWith(newest.revisions)) newest = other
  }
  const sources = parseSources(newest.sources)
  if (sources === undefined) {
    const text = `${host} has no copy of a deployment; \`ringset deploy install\` of version 1.1.0 left none`
    throw new RingsetError('USAGE', text)
  }
  const draft = mkdtempSync(`${root}.new-`)
  const formerFolder = isUsed ? `${root}.before-${Date.now()}` : undefined
  try {
    for (const [name, content] of Object.entries(sources))
      write(join(draft, name), Buffer.from(content, 'base64'))
    write(pathsOf(draft).revisions, newest.revisions)
    if (newest.change !== '') write(pathsOf(draft).change, newest.change)
    if (formerFolder) renameSync(root, formerFolder)
    renameSync(draft, root)
  } finally {
    rmSync(draft, { recursive: true, force: true })
  }
  return { ...(await updateDeployment(directory)), formerFolder }
}
