import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import type { CertificateFiles } from '@ringset/net/certificate.ts'

/** A self-signed certificate for loopback, and its key. */
export function certificateFiles(name: 'first' | 'second'): CertificateFiles {
  const path = (file: string): string =>
    fileURLToPath(new URL(`certificates/${file}.pem`, import.meta.url))
  return { certificate: path(name), key: path(`${name}-key`) }
}

/** The CAs that test clients trust. */
export const testAuthorities: readonly string[] = (['first', 'second'] as const).map(name =>
  readFileSync(certificateFiles(name).certificate, 'utf8')
)
