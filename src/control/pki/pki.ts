import { randomBytes } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { RingsetError } from '@ringset/base'
import { type Credential, nodeServerName, parseCredential, pemBlocks } from '@ringset/net'
import { type DataFolder, dataFolder } from '#config/data-folder.ts'
import { acceptedKeys, type Rotating, readCredential, secretText } from '#config/secrets.ts'
import { makeFile, replaceFile } from '#config/whole-file.ts'
import type { KeyPair, Subject } from './authority.ts'

/** Lifetime of a certificate unless the operator chooses another. */
export const defaultDays = 730

/** A credential and its file. */
export interface StoredCredential extends Credential {
  readonly path: string
}

const generations = ['current', 'next', 'previous'] as const

/** The certificate authority of a folder, and the credentials that it has issued there. */
export class Pki {
  readonly folder: DataFolder

  constructor(directory: string) {
    this.folder = dataFolder(directory)
  }

  /** Whether the folder has the CA key, and can therefore issue certificates. */
  get canIssue(): boolean {
    return existsSync(this.folder.authorityFile)
  }

  /** Whether the folder has neither a CA nor a CA certificate. */
  get isEmpty(): boolean {
    const { pkiFolder } = this.folder
    return !existsSync(pkiFolder) || !readdirSync(pkiFolder).some(name => name.endsWith('.pem'))
  }

  /** Creates the cluster secret unless it exists. Several processes may do so at once. */
  createSecret(): void {
    mkdirSync(this.folder.root, { recursive: true, mode: 0o700 })
    makeFile(this.folder.secretFile, secretText({ current: randomBytes(32) }))
  }

  /**
   * Creates the CA and the CLI credential. If several processes do this concurrently, they all use
   * the CA that was created first.
   */
  async createAuthority(): Promise<void> {
    const { pkiFolder, authorityFile, trustFile, credentialFile } = this.folder
    const { createAuthority } = await import('./authority.ts')
    mkdirSync(pkiFolder, { recursive: true, mode: 0o700 })
    makeFile(authorityFile, authoritiesText({ current: await createAuthority() }))
    replaceFile(trustFile, trustText(this.authorities()))
    await this.issue({ role: 'admin', name: 'admin' }, defaultDays, credentialFile)
  }

  /** Throws SECRET_MISSING and CONFIG_INVALID. */
  authorities(): Rotating<KeyPair> {
    const path = this.folder.authorityFile
    const sections = readCredential(path).split(/^# /m)
    const [current, next, previous] = generations.map(generation => {
      const section = sections.find(text => text.startsWith(generation)) ?? ''
      const [certificate] = pemBlocks(section, 'CERTIFICATE')
      const [key] = pemBlocks(section, 'PRIVATE KEY')
      return certificate === undefined || key === undefined ? undefined : { certificate, key }
    })
    if (current !== undefined) return { current, next, previous }
    throw new RingsetError('CONFIG_INVALID', `${path} has no current certificate authority`, {
      path
    })
  }

  /**
   * Stores the CAs, and updates every credential so that it trusts these CAs and has a certificate
   * from the current CA. After a crash, retry the call.
   */
  async setAuthorities(authorities: Rotating<KeyPair>): Promise<StoredCredential[]> {
    const credentials = this.credentials()
    replaceFile(this.folder.authorityFile, authoritiesText(authorities))
    replaceFile(this.folder.trustFile, trustText(authorities))
    for (const credential of credentials) {
      const { path, issuer, settings } = credential
      if (String(issuer) !== authorities.current.certificate) await this.renew(credential)
      else replaceFile(path, settings.cert + settings.key + trustText(authorities))
    }
    return this.credentials()
  }

  /** Writes a credential with a new key. Replaces an existing file. */
  async issue(
    subject: Subject,
    days = defaultDays,
    path = this.folder.issuedFile(subject.role, subject.name)
  ): Promise<StoredCredential> {
    const authorities = this.authorities()
    const { issueCertificate } = await import('./authority.ts')
    const { certificate, key } = await issueCertificate(authorities.current, subject, days)
    replaceFile(path, certificate + key + trustText(authorities))
    return loadCredential(path)
  }

  /**
   * Replaces the key and certificate, keeping the subject.
   * @param days the new lifetime. Defaults to the old certificate's lifetime.
   */
  renew(old: StoredCredential, days = lifetimeDays(old)): Promise<StoredCredential> {
    const { role, name, confinement } = old
    return this.issue({ role, name, confinement, hosts: hostsOf(old) }, days, old.path)
  }

  /** The files of all credentials in the folder. */
  credentialFiles(): string[] {
    const { pkiFolder, credentialFile } = this.folder
    const names = existsSync(pkiFolder) ? readdirSync(pkiFolder).sort() : []
    const issued = names.filter(name => /^(node|admin|backend|relay)-.+\.pem$/.test(name))
    return [credentialFile, ...issued.map(name => join(pkiFolder, name))].filter(existsSync)
  }

  /** Throws BAD_CREDENTIAL. */
  credentials(): StoredCredential[] {
    return this.credentialFiles().map(loadCredential)
  }
}

/** Throws SECRET_MISSING and BAD_CREDENTIAL. */
export function loadCredential(path: string): StoredCredential {
  return { ...parseCredential(readCredential(path), path), path }
}

/** The host names and addresses in a certificate. */
export function hostsOf({ certificate, name }: Credential): string[] {
  const entries = certificate.subjectAltName?.split(', ') ?? []
  const all = entries.map(entry => entry.slice(entry.indexOf(':') + 1))
  return all.filter(host => host !== name && host !== nodeServerName)
}

/** Returns a certificate's lifetime, excluding the day by which it was backdated. */
function lifetimeDays({ certificate: { validFrom, validTo } }: Credential): number {
  return Math.max(1, Math.round((Date.parse(validTo) - Date.parse(validFrom)) / 86_400_000) - 1)
}

function trustText(authorities: Rotating<KeyPair>): string {
  return acceptedKeys(authorities)
    .map(({ certificate }) => certificate)
    .join('')
}

function authoritiesText(authorities: Rotating<KeyPair>): string {
  return generations
    .map(generation => {
      const pair = authorities[generation]
      return pair === undefined ? '' : `# ${generation}\n${pair.certificate}${pair.key}`
    })
    .join('')
}
