import type { KeyPair, Subject } from '@ringset/control/authority'
import { textOf } from '@ringset/control/machine'
import { pemBlocks } from '@ringset/net'
import { write } from './deploy-folder.ts'

const certificateDays = 3_650

/**
 * A certificate authority for one helper service, whose certificates give no access to the cluster.
 */
export interface KeptAuthority {
  readonly certificate: string
  /** Returns the certificate and the key in the file at `path`, which it creates if necessary. */
  issue(path: string, subject: Subject): Promise<string>
}

/** Loads the CA from `path`, creating it if necessary. */
export async function keptAuthority(path: string): Promise<KeptAuthority> {
  const library = () => import('@ringset/control/authority')
  const text = await kept(path, async () => (await library()).createAuthority())
  const authority = {
    certificate: pemBlocks(text, 'CERTIFICATE')[0]!,
    key: pemBlocks(text, 'PRIVATE KEY')[0]!
  }
  return {
    certificate: authority.certificate,
    issue: (path, subject) =>
      kept(path, async () =>
        (await library()).issueCertificate(authority, subject, certificateDays)
      )
  }
}

async function kept(path: string, create: () => Promise<KeyPair>): Promise<string> {
  const present = textOf(path)
  if (present !== undefined) return present
  const { certificate, key } = await create()
  write(path, certificate + key)
  return certificate + key
}
