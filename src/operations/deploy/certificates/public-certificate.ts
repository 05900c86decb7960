import { X509Certificate } from 'node:crypto'
import { isIP } from 'node:net'
import { RingsetError, silentLog } from '@ringset/base'
import { type ClusterConfig, readCredential } from '@ringset/control/config'
import { textOf } from '@ringset/control/machine'
import { Certificate, type CertificateFiles, chainIn } from '@ringset/net'
import { hostOfUrl, pathsOf, write } from '../deploy-folder.ts'

const temporaryDays = 30

export const isTemporary = ({ subject = '' }: X509Certificate): boolean =>
  subject.includes('CN=ringset-trial')

export const isValidFor = (certificate: X509Certificate, host: string): boolean =>
  (isIP(host) === 0 ? certificate.checkHost(host) : certificate.checkIP(host)) !== undefined

const hasExpired = ({ validTo }: X509Certificate): boolean => Date.parse(validTo) < Date.now()

/**
 * Throws CONFIG_INVALID if the certificate in `next` has expired and would replace a valid
 * certificate.
 */
export function keepValidCertificate(next: string, present: string): void {
  const text = textOf(present)
  if (!text || hasExpired(new X509Certificate(text))) return
  if (!hasExpired(new X509Certificate(readCredential(next)))) return
  throw new RingsetError(
    'CONFIG_INVALID',
    `${next} has expired, and would replace the valid ${present}`
  )
}

/**
 * Checks the files of `--certificate` and `--key`. Throws CONFIG_INVALID. Browsers fetch a missing
 * intermediate certificate from the address in the server's, so that mistake would show only in
 * phones and SDKs.
 */
export function checkGivenCertificate(files: CertificateFiles): void {
  new Certificate(files, silentLog).close()
  const [own, ...issuers] = chainIn(readCredential(files.certificate))
  if (issuers.length > 0 || !own!.infoAccess?.includes('CA Issuers')) return
  const text = `${files.certificate} has only the server's certificate, without that of its issuer`
  const remedy =
    'Use the full chain, such as fullchain.pem, or append the certificate of the issuer.'
  throw new RingsetError('CONFIG_INVALID', text, { remedy })
}

export function certificateWarnings(directory: string, { entry }: ClusterConfig): string[] {
  const paths = pathsOf(directory)
  const pem = readCredential(paths.certificate)
  const certificate = new X509Certificate(pem)
  const host = hostOfUrl(entry.publicUrl!)
  const warnings: string[] = []
  if (!isValidFor(certificate, host)) {
    warnings.push(`${paths.certificate} is not valid for ${host}`)
  }
  if (hasExpired(certificate)) warnings.push(`${paths.certificate} has expired`)
  if (isTemporary(certificate)) {
    const replace = `replace ${paths.certificate} and ${paths.key}`
    warnings.push(`clients must trust ${paths.temporaryAuthority} until you ${replace}`)
  } else if (chainIn(pem).length === 1 && certificate.issuer !== certificate.subject) {
    const issuer = certificate.issuer.replaceAll('\n', ', ')
    warnings.push(`${paths.certificate} has no chain, so clients must trust ${issuer} directly`)
  }
  return warnings
}

/**
 * Writes a temporary certificate. The CA key is discarded, so trusting the CA trusts only this
 * certificate.
 */
export async function writeTemporaryCertificate(
  directory: string,
  publicUrl: string
): Promise<void> {
  const paths = pathsOf(directory)
  const { createAuthority, issueCertificate } = await import('@ringset/control/authority')
  const authority = await createAuthority()
  const subject = { role: 'node', name: 'ringset-trial', hosts: [hostOfUrl(publicUrl)] } as const
  const { certificate, key } = await issueCertificate(authority, subject, temporaryDays)
  write(paths.certificate, certificate)
  write(paths.key, key)
  write(paths.temporaryAuthority, authority.certificate)
}
