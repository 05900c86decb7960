import { existsSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { RingsetError, reasonOf, shellWord } from '@ringset/base'
import { BackupReader } from '#backup/backup-folder.ts'
import { decryptFolder, encryptedBackupIn } from '#backup/repository/encrypted-folder.ts'
import {
  admittedIndex,
  fetchBackup,
  findBackup,
  laterBackups,
  passedOverError,
  replacementWarning,
  successorsFirst,
  unsignedError
} from '#backup/repository/fetch-backup.ts'
import { decrypterFor, type StoredBackup } from '#backup/repository/repository.ts'
import { isSigned, type SignatureState } from '#backup/repository/signatures.ts'
import { decryptBundle, type RecoveryBundle } from '#deploy/recovery-key.ts'
import type { ReadableRepository } from '#machines/repositories.ts'

/** Where backups come from. */
export interface BackupSource {
  /**
   * Opens the repository with the signing keys of `identities`. Undefined if none is known.
   * @param work a directory for temporary files.
   */
  open(work: string): Promise<ReadableRepository | undefined>
  /** The contents of the recovery key files. */
  readonly identities: string | undefined
  readonly acceptsLoss?: boolean | undefined
  /** Also reads backups from the repository that are not signed. */
  readonly acceptsUnsigned?: boolean | undefined
  /** The operator's cut-off time. `latest` then means the newest backup before this time. */
  readonly untilMs?: number | undefined
  onProgress(text: string): void
}

/** Whether an argument names a backup in the repository, rather than a folder. */
export const isBackupName = (text: string): boolean => /^(latest|[\dT.-]+Z-[0-9a-f]+)$/.test(text)

/** The absolute path of a backup's folder. Throws USAGE if it is a repository, or part of one. */
export function backupFolder(path: string): string {
  refuseStoredBackup(path)
  if (!existsSync(join(path, 'backups')) || encryptedBackupIn(path)) return resolve(path)
  throw new RingsetError(
    'USAGE',
    `${path} is a repository: use \`latest --repository ${shellWord(path)}\``
  )
}

/**
 * Throws USAGE for the path of a backup within a repository. A folder is read without a signature
 * check, and anyone who can write to the repository could plant an ordinary backup there.
 */
export function refuseStoredBackup(path: string): void {
  const [name, above] = [basename(resolve(path)), dirname(resolve(path))]
  if (basename(above) !== 'backups' || !/^[\dT.-]+Z-[0-9a-f]+$/.test(name)) return
  const text = `${path} is part of a repository: restore \`${name} --repository ${shellWord(dirname(above))}\``
  throw new RingsetError('USAGE', text)
}

/** A backup in a local folder. */
export interface ObtainedBackup {
  readonly folder: string
  /** Undefined if the operator has named a folder, rather than a backup in the repository. */
  readonly stored?: StoredBackup | undefined
  /** Set if `latest` has passed over a newer backup. */
  readonly passedOver?: RingsetError | undefined
  /** Set if the operator has named an encrypted folder. `folder` is then its decrypted copy. */
  readonly encrypted?: { readonly signature: SignatureState } | undefined
}

/** Authenticates a backup and extracts it into `work`, unless it is an unencrypted folder. */
export async function obtainBackup(
  source: BackupSource,
  wanted: string,
  work: string
): Promise<ObtainedBackup> {
  if (!isBackupName(wanted)) {
    const named = backupFolder(wanted)
    if (encryptedBackupIn(named) === undefined) return { folder: named }
    source.onProgress(`decrypting ${wanted}`)
    const folder = join(work, 'decrypted')
    return { folder, encrypted: { signature: await decryptFolder(named, folder, source) } }
  }
  const opened = await source.open(work)
  if (opened === undefined)
    throw new RingsetError('USAGE', 'specify the repository with --repository')
  const all = await opened.repository.backups()
  const backup = await findBackup({ backups: async () => all }, wanted, source.untilMs)
  const passedOver = wanted === 'latest' ? passedOverError(all, backup, source.untilMs) : undefined
  return { ...(await fetch(source, opened, backup, work, false)), passedOver }
}

/** What the operator must know before trusting a backup from the repository. */
export function signatureWarnings({ stored }: Partial<ObtainedBackup>): string[] {
  if (stored === undefined || stored.signature === 'valid') return []
  if (!isSigned(stored)) return [`${unsignedError(stored).message}.`]
  return [
    `${stored.name} is signed with a key that was retired after a break-in. An intruder who can write to the repository may have made or changed it.`
  ]
}

/** The source of the revocations and secrets that are newer than the chosen backup. */
export interface LaterBackup {
  /** Undefined if the chosen backup is the newest that can be read. */
  readonly backup?: ObtainedBackup | undefined
  /** Set if the current secrets are in a backup that cannot be read. */
  readonly failure?: RingsetError | undefined
}

/**
 * Fetches the newest backup of the most recently restored cluster, or else the next readable one.
 * One backup is enough, because each restore copies the revocation records of the cluster that it
 * replaces. Whatever else a replaced cluster has recorded may be the work of an intruder.
 */
export async function obtainLaterBackup(
  source: BackupSource,
  obtained: ObtainedBackup,
  work: string,
  warnings: string[]
): Promise<LaterBackup> {
  const warn = (what: string) => (error: unknown) =>
    void warnings.push(
      `The later revocations and secrets in ${what} cannot be read: ${reasonOf(error)}`
    )
  const opened = await source.open(work).catch(warn('the repository'))
  const all = (await opened?.repository.backups().catch(warn('the repository'))) ?? []
  const chosen =
    all.find(({ name }) => name === obtained.stored?.name) ??
    new BackupReader(obtained.folder).manifest
  const trusted = all.filter(trustRule(source, laterBackups(all, chosen), chosen))
  const ofChosen = replacementWarning(trusted, chosen)
  if (ofChosen) warnings.push(ofChosen)
  const ordered = successorsFirst(trusted, [...laterBackups(trusted, chosen), chosen])
  const unread: { backup: StoredBackup; error: RingsetError }[] = []
  let later: ObtainedBackup | undefined
  for (const backup of ordered.slice(0, ordered.indexOf(chosen)) as StoredBackup[]) {
    later = await fetch(source, opened!, backup, work, true).catch(error => {
      unread.push({ backup, error })
      return warn(backup.name)(error)
    })
    if (later !== undefined) break
  }
  const used = ordered[unread.length]!
  const { clusterId } = used
  const claimed = successorsFirst(all, [...laterBackups(all, chosen), chosen])
  const ignored = claimed
    .slice(claimed.indexOf(used))
    .filter(one => one !== chosen && one.clusterId !== clusterId)
  for (const id of new Set(ignored.map(one => one.clusterId)))
    warnings.push(
      `The later backups of cluster ${id} are ignored, because cluster ${clusterId} has replaced it. Reapply any revocations that you made in ${id} after that restore.`
    )
  // Tolerate damage within one cluster, which is a common reason to restore an earlier backup.
  const missed = unread.filter(
    ({ backup, error }) => error.code === 'BACKUP_KEY_MISSING' || backup.clusterId !== clusterId
  )
  const precedes = new Set(claimed.slice(0, claimed.indexOf(used)))
  for (const backup of all.filter(one => one.isComplete && !isSigned(one))) {
    const isNewer = backup.clusterId === clusterId && backup.atMs > used.atMs
    if (trusted.includes(backup) || !(isNewer || precedes.has(backup))) continue
    const error = await admittedIndex(opened!.repository, backup, {}).catch(error => error)
    warn(backup.name)(error)
    // A backup that claims to be the current one is either forged, or has the current secrets.
    if (precedes.has(backup)) missed.push({ backup, error })
  }
  for (const backup of possibleSuccessors(all, claimed, chosen)) {
    const error = unsignedError(backup)
    if (await opened!.repository.hasLostSignature(backup)) missed.push({ backup, error })
    warnings.push(
      `${error.message}. If its cluster was restored from this one, it has later secrets and revocations, which this restore lacks.`
    )
  }
  const [first] = missed
  return { backup: later, failure: first && unreadableSecrets(first.backup, first.error) }
}

/**
 * The newest backup of each later cluster that seems unrelated to a signed backup, but whose list
 * of ancestors anyone may have emptied. It may also be the empty replacement of a lost cluster.
 */
function possibleSuccessors(
  all: readonly StoredBackup[],
  related: readonly Pick<StoredBackup, 'clusterId'>[],
  chosen: Pick<StoredBackup, 'atMs'> & Partial<StoredBackup>
): StoredBackup[] {
  if (!isSigned(chosen)) return []
  const verified = all.filter(({ signature }) => signature === 'valid')
  const known = new Set([...related, ...verified].map(({ clusterId }) => clusterId))
  const later = all
    .filter(one => one.isComplete && one.atMs > chosen.atMs)
    .filter(one => !isSigned(one) && !known.has(one.clusterId))
    .sort((a, b) => a.atMs - b.atMs)
  return [...new Map(later.map(one => [one.clusterId, one])).values()]
}

/**
 * Decides which backups may supply revocations and secrets: only those that are signed as well as
 * the best of the chosen and the later ones. So `--accept-unsigned` for an old backup, or a retired
 * key in the key file, does not let a forged backup replace the current secrets.
 */
function trustRule(
  { acceptsUnsigned }: BackupSource,
  later: readonly StoredBackup[],
  chosen: Pick<StoredBackup, 'atMs'> & Partial<StoredBackup>
): (backup: StoredBackup) => boolean {
  const rankOf = (one: Partial<StoredBackup>) =>
    Number(isSigned(one)) + Number(one.signature === 'valid')
  const least = [...later, chosen].reduce(
    (rank, one) => Math.max(rank, rankOf(one)),
    acceptsUnsigned ? 0 : 1
  )
  return backup => backup === chosen || rankOf(backup) >= least
}

function unreadableSecrets({ name }: StoredBackup, error: unknown): RingsetError {
  const code = error instanceof RingsetError ? error.code : 'REPOSITORY_FAILED'
  const text = `the current secrets are in ${name}, which cannot be read: ${reasonOf(error)}. Earlier secrets may be compromised. To restore without that backup and its revocations, add --break-in to create new secrets, or specify the current ones with --secrets. If you did not make that backup, delete it`
  return new RingsetError(code, text)
}

async function fetch(
  source: BackupSource,
  { repository, load }: ReadableRepository,
  backup: StoredBackup,
  work: string,
  withoutFiles: boolean
): Promise<ObtainedBackup> {
  source.onProgress(`fetching ${backup.name}`)
  await load?.(backup, withoutFiles)
  const directory = join(work, backup.name)
  await fetchBackup(repository, backup, directory, { ...source, withoutFiles })
  return { folder: directory, stored: backup }
}

/** A recovery bundle from a backup. */
export interface StoredBundle extends RecoveryBundle {
  /** The files that come from a backup without a valid signature. */
  readonly unverified: readonly string[]
}

/**
 * The newest recovery bundle, so that a secret or CA that was retired after the chosen backup stays
 * retired. If a set has been removed since, only the chosen backup's configuration fits its data.
 * Throws `failure` rather than return secrets that may have been retired.
 */
export async function newestBundle(
  { identities = '', acceptsUnsigned }: BackupSource,
  chosen: ObtainedBackup,
  { backup: later, failure }: LaterBackup
): Promise<StoredBundle | undefined> {
  const key = decrypterFor(identities)
  const read = async ({ folder, stored }: ObtainedBackup): Promise<StoredBundle | undefined> => {
    // `backup create` writes no bundle, so nothing shows who has put one into a folder.
    const bundle = stored || acceptsUnsigned ? await decryptBundle(folder, key) : undefined
    const isVerified = stored?.signature === 'valid'
    return bundle && { ...bundle, unverified: isVerified ? [] : Object.keys(bundle.sources) }
  }
  const own = await read(chosen)
  // A backup without a bundle needs --secrets, whatever the repository holds.
  if (own === undefined) return undefined
  if (failure) throw failure
  const newest = later && (await read(later))
  if (!newest) return own
  const setsOf = ({ folder }: ObtainedBackup) =>
    new BackupReader(folder).manifest.groups.map(({ set }) => set)
  if (setsOf(chosen).every(set => setsOf(later).includes(set))) return newest
  const config = 'cluster.yaml'
  return {
    ...newest,
    sources: { ...newest.sources, [config]: own.sources[config]! },
    unverified: [...newest.unverified, ...own.unverified.filter(name => name === config)]
  }
}
