import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import type { CertificateFiles } from '@ringset/net'

/** A certificate and its key: self-signed for loopback, or issued by `first`, as by a public CA. */
export function certificateFiles(name: 'first' | 'second' | 'issued'): CertificateFiles {
  const path = (file: string): string =>
    fileURLToPath(new URL(`certificates/${file}.pem`, import.meta.url))
  return { certificate: path(name), key: path(`${name}-key`) }
}

/** The CAs that test clients trust. */
export const testAuthorities: readonly string[] = (['first', 'second'] as const).map(name =>
  readFileSync(certificateFiles(name).certificate, 'utf8')
)
