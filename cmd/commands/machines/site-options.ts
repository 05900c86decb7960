import { existsSync, statSync } from 'node:fs'
import { posix, resolve } from 'node:path'
import { RingsetError } from '@ringset/base'
import { dataFolder } from '@ringset/control/config'
import { type JsonOptions, seconds, withJson, wordList } from '@ringset/operations/cli'
import { isHost, pathsOf, readDeployment, type StoreChoice } from '@ringset/operations/deploy'
import { withFolderLock } from '@ringset/operations/launch'
import { defaultSsh, openShell, type Site, withArchive } from '@ringset/operations/machines'
import { clean, note, noteJson, paint } from '@ringset/operations/terminal'
import { type Command, InvalidArgumentError, Option } from 'commander'

export interface SiteOptions extends JsonOptions {
  readonly ssh?: string
  readonly archive?: string
  readonly downgrade?: true
  readonly acceptRisk?: true
  readonly timeout: number
}

export interface StoreOptions {
  readonly seaweedfs?: true
  readonly filesFolder?: string
  readonly s3?: string
  readonly s3Key?: string
  readonly s3Region?: string
}

const hostsMax = 100
/** A wait is reported once it has lasted this long, and then repeatedly at the same interval. */
const waitNoteMs = 5_000

export function hostList(text: string): string[] {
  const all = wordList(text.toLowerCase())
  const wrong = all.find(host => !isHost(host))
  if (wrong !== undefined)
    throw new InvalidArgumentError(`"${wrong}" is not a hostname or an address.`)
  if (new Set(all).size === all.length && all.length <= hostsMax) return all
  throw new InvalidArgumentError(`It must list at most ${hostsMax} different hosts.`)
}

/**
 * Parses a data centre name. YAML must read it as a string, and it must not be the default zone.
 */
export function siteName(text: string): string {
  if (/^(?!(default|true|false|null)$)[a-z][a-z0-9-]{0,31}$/.test(text)) return text
  throw new InvalidArgumentError(
    'A site name can contain up to 32 characters from a-z, 0-9 and -, such as eu-1.'
  )
}

export function publicUrl(text: string): string {
  const whole = text.includes('://') ? text : `https://${text}`
  const url = URL.canParse(whole) ? new URL(whole) : undefined
  const isOrigin = url?.protocol === 'https:' && url.href === `${url.origin}/`
  if (isOrigin && /^[a-z0-9.-]+$/.test(url.hostname)) return url.origin
  throw new InvalidArgumentError(
    'It must be a URL such as https://chat.example.com, without a path.'
  )
}

export interface CertificateOptions {
  readonly certificate?: string
  readonly key?: string
}

/** Throws USAGE. */
export function certificateOf({ certificate, key }: CertificateOptions) {
  if (certificate && key) return { certificate: resolve(certificate), key: resolve(key) }
  if (certificate || key)
    throw new RingsetError('USAGE', '--certificate and --key must be used together')
  return undefined
}

export function withStore(command: Command): Command {
  return command
    .option('--seaweedfs', 'keep files in a replicated SeaweedFS on the first three machines')
    .option('--files-folder <path>', 'keep files in a folder that all machines mount')
    .option('--s3 <url>', 'keep files in this bucket: https://HOST/BUCKET')
    .option(
      '--s3-key <file>',
      "file with the access key id and the secret key, or the provider's download"
    )
    .option('--s3-region <name>', 'its region')
}

/** Throws USAGE. */
export function storeOf({
  seaweedfs,
  filesFolder,
  s3,
  s3Key,
  s3Region
}: StoreOptions): StoreChoice | undefined {
  if ([seaweedfs, filesFolder, s3].filter(Boolean).length > 1) {
    throw new RingsetError('USAGE', 'choose one of --seaweedfs, --s3 and --files-folder')
  }
  if (s3 && s3Key) return { kind: 's3', url: s3, keyFile: resolve(s3Key), region: s3Region }
  if (s3 || s3Key || s3Region)
    throw new RingsetError('USAGE', '--s3 and --s3-key must be used together')
  if (filesFolder) return { kind: 'folder', path: posix.join(filesFolder, '.') }
  return seaweedfs && { kind: 'seaweedfs' }
}

export function withSsh(command: Command): Command {
  const ssh = new Option(
    '--ssh <command>',
    'command used to reach a machine, such as "ssh -l root"'
  )
  return command.addOption(ssh.env('RINGSET_SSH'))
}

export function withRisk(command: Command): Command {
  return command.option('--accept-risk', 'consent to a change that weakens a guarantee')
}

export function withProgramChoice(command: Command): Command {
  return withRisk(withSsh(command)).option(
    '--archive <file>',
    'release archive to install on the machines (default: the running one)'
  )
}

export function withSite(command: Command): Command {
  return withProgramChoice(withJson(command))
    .option('--downgrade', 'also replace a newer version')
    .option('--timeout <seconds>', 'timeout for each step', seconds, 600)
}

/** Runs `work` while no other command changes the deployment. */
export function atSite<T>(
  directory: string,
  options: SiteOptions,
  work: (site: Site) => Promise<T>
): Promise<T> {
  if (!existsSync(pathsOf(directory).config)) {
    if (
      existsSync(directory) &&
      statSync(directory).uid !== process.getuid?.() &&
      process.getuid?.() !== 0
    ) {
      throw new RingsetError('DATA_INACCESSIBLE', `${directory} belongs to another user`)
    }
    const text = `the folder ${directory} has no deployment: specify its folder, rebuild it with \`ringset deploy pull\`, or create one with \`ringset deploy init\``
    throw new RingsetError('USAGE', text)
  }
  readDeployment(directory)
  return withLockedSite(directory, options, work)
}

/** Like `atSite`, for a folder that need not have a deployment yet. */
export function withLockedSite<T>(
  directory: string,
  options: SiteOptions,
  work: (site: Site) => Promise<T>
): Promise<T> {
  const site = {
    ...accessTo(directory, options),
    mayDowngrade: options.downgrade ?? false,
    acceptsRisk: options.acceptRisk,
    timeoutMs: options.timeout * 1_000
  }
  return withFolderLock(dataFolder(directory), () =>
    withArchive(options.archive, archive => work({ ...site, archive }))
  )
}

export function accessTo(
  directory: string,
  { ssh = defaultSsh, json }: Omit<SiteOptions, 'timeout'>
) {
  let last = { text: '', atMs: 0 }
  const onProgress = (text: string): void => {
    const atMs = performance.now()
    const isEarly = text.startsWith('waiting') && atMs - last.atMs < waitNoteMs
    if (json || isEarly || text === last.text) return
    last = { text, atMs }
    note(`  ${clean(text)}`)
  }
  const onWarning = (warning: string): void =>
    json ? noteJson({ warning }) : note(`${paint('warning', 'yellow')}: ${clean(warning)}`)
  return { directory, shell: openShell(ssh, onWarning), onProgress, onWarning }
}
