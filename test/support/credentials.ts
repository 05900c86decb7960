import { createAuthority, issueCertificate } from '@ringset/control/authority'
import { type Credential, type CredentialRole, parseCredential } from '@ringset/net'

const authority = await createAuthority()
const otherAuthority = await createAuthority()
const issued = new Map<string, string>()

export interface CredentialVariant {
  /** Whether it is issued by a different CA. The holder trusts both. */
  readonly foreign?: boolean
  /** Negative: expired. */
  readonly days?: number
}

/** PEM text of a credential from the shared test CA. */
export async function credentialText(
  role: CredentialRole,
  name: string,
  { foreign = false, days = 1 }: CredentialVariant = {}
): Promise<string> {
  const id = [role, name, foreign, days].join()
  if (!issued.has(id)) {
    const issuer = foreign ? otherAuthority : authority
    const { certificate, key } = await issueCertificate(issuer, { role, name }, days)
    issued.set(id, certificate + key + authority.certificate + (foreign ? issuer.certificate : ''))
  }
  return issued.get(id)!
}

export async function testCredential(
  ...subject: Parameters<typeof credentialText>
): Promise<Credential> {
  return parseCredential(await credentialText(...subject))
}
