import { X509Certificate } from 'node:crypto'
import { isIP } from 'node:net'
import { RingsetError } from '@ringset/base'
import { readCredential } from '@ringset/control/config'
import { textOf } from '@ringset/control/machine'
import {
  checkGivenCertificate,
  isTemporary,
  isValidFor,
  writeTemporaryCertificate
} from '../deploy/certificates/public-certificate.ts'
import { turnFields } from '../deploy/coturn.ts'
import { addressesOf, readDeployment } from '../deploy/deploy.ts'
import { hostOfUrl, hostsOf, pathsOf, write } from '../deploy/deploy-folder.ts'
import { edited } from '../deploy/edits.ts'
import { webServerBlock } from '../deploy/nginx.ts'
import { type Plan, type Request, rollStep } from './plan.ts'

type Domain = NonNullable<Request['domain']>

const certificateAt = (path: string) => new X509Certificate(readCredential(path))

/**
 * Plans a change of domain. Reads only the deployment folder and the DNS. Throws USAGE and
 * CONFIG_INVALID.
 */
export async function planDomain(directory: string, request: Request): Promise<Plan> {
  const { config, text, setup } = readDeployment(directory)
  const { url, certificate: files } = request.domain!
  const name = hostOfUrl(url)
  const refusal = (reason: string) => new RingsetError('USAGE', reason)
  if ((await addressesOf(name)).length === 0)
    throw refusal(`${name} does not resolve: add a DNS record first`)
  if (setup.acme && (files || isIP(name) !== 0)) {
    throw refusal(
      'this deployment uses ACME, which requires a hostname and does not accept --certificate'
    )
  }
  if (files) checkGivenCertificate(files)
  const certificate = certificateAt(files?.certificate ?? pathsOf(directory).certificate)
  if (!setup.acme && !isTemporary(certificate) && !isValidFor(certificate, name)) {
    throw refusal(`specify a certificate that is valid for ${name} with --certificate and --key`)
  }
  // The operator may have changed `entry.publicUrl` already.
  const { origins: before, relays } = config.cluster
  const present = new URL(config.entry.publicUrl!).origin
  // The address of an abandoned change was never served.
  const unfinished = JSON.parse(textOf(pathsOf(directory).change) ?? '{}')
  const abandoned = unfinished.done === 0 ? unfinished.request.domain?.url : undefined
  const formerUrl = [present, setup.formerUrl, ...before].find(
    other => other?.startsWith('https:') && other !== url && other !== abandoned
  )
  const others = before.filter(origin => origin !== setup.formerUrl && origin !== abandoned)
  const origins = [...new Set([url, ...(formerUrl ? [formerUrl] : []), ...others])]
  const edit = { domain: { url, origins }, turn: setup.coturn ? turnFields(url) : undefined }
  edited(text, edit)
  const hosts = hostsOf(config)
  const notes = [
    `Passkeys are bound to the old hostname and will not work at ${name}. Their users then need their authenticator app or a recovery code.`,
    'At the new address, users must sign in and allow notifications again. Update the address in apps, bots and webhook senders.'
  ]
  if (config.entry.signIn === 'oidc')
    notes.push(`First allow redirects to ${url} at your identity provider.`)
  if (hosts.includes(hostOfUrl(present)))
    notes.push(`${hostOfUrl(present)} names a machine, so it must stay in the DNS.`)
  if (relays.length > 0)
    notes.push('Afterwards, update each relay with `ringset deploy relay init`.')
  if (setup.behind)
    notes.push(`First add this to ${setup.behind}:\n${webServerBlock(setup.behind, url)}`)
  const steps = [
    {
      do: 'configure',
      text: `install the configuration and the certificate for ${url}`,
      edit,
      setup: { formerUrl }
    } as const,
    rollStep(hosts)
  ]
  return { request, hosts, storeHosts: setup.seaweedfs ?? [], steps, notes }
}

/** Puts the certificate for the new name into the folder. Safe to retry. */
export async function applyCertificate(
  directory: string,
  { url, certificate }: Domain
): Promise<void> {
  const paths = pathsOf(directory)
  if (certificate) {
    write(paths.certificate, readCredential(certificate.certificate))
    write(paths.key, readCredential(certificate.key))
    return
  }
  const present = certificateAt(paths.certificate)
  // With ACME, machines keep their current certificate until the new one is issued.
  if (readDeployment(directory).setup.acme || isValidFor(present, hostOfUrl(url))) return
  await writeTemporaryCertificate(directory, url)
}
