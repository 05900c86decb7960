import { existsSync } from 'node:fs'
import { RingsetError } from '@ringset/base'
import { installed, withoutRolesOf } from '@ringset/control/config'
import { addressesOf, type Deployment, readDeployment, updateDeployment } from '../deploy/deploy.ts'
import { hostOfUrl, hostsOf, pathsOf } from '../deploy/deploy-folder.ts'
import { readiness, unlistedSets } from '../launch/readiness.ts'
import { installArchive } from './archive.ts'
import { installedSources, mustKeepGuarantees } from './consent.ts'
import { send } from './shell.ts'
import { persist, type Site, withNodes } from './site.ts'
import { awaitFilers, awaitStore, mustServe, repairMasters, stopMaster } from './store.ts'
import {
  archiveFor,
  changeLines,
  mustBeFit,
  mustKeepData,
  mustKeepDomain,
  type Survey,
  surveyOwn,
  warnAboutSizes
} from './survey.ts'

const renew = `systemctl start ringset-certificate.service ||
  { journalctl --no-pager --output=cat --lines=15 --unit=ringset-certificate.service >&2; exit 1; }`
/** Installs the certificate from stdin, unless the machine already has one from the CA. */
const adopt = `cat ${installed.proxy}/certificate.pem ${installed.proxy}/key.pem | cmp -s - ${installed.issued} || exit 0
  setpriv --reuid ringset-proxy --regid ringset-proxy --clear-groups sh -ec \
    'umask 077; cat >$0.new; grep -q "END PRIVATE KEY" $0.new; : >\${0%/*}/changed; mv $0.new $0' ${installed.issued}`

/**
 * Inspects the machines, updates their folders, and shows the difference. Does not modify any
 * machine. Throws DEPLOYMENT_DIFFERS, MACHINE_UNFIT and MACHINE_FAILED.
 */
export async function prepareInstall(
  site: Site,
  without: readonly string[],
  check?: typeof mustBeSafe
): Promise<Prepared> {
  const { config, setup } = readDeployment(site.directory)
  const surveys = await surveyOwn(
    site,
    hostsOf(config, setup).filter(host => !without.includes(host))
  )
  mustKeepDomain(site, surveys)
  mustBeFit(site, surveys)
  await check?.(site, surveys)
  const name = hostOfUrl(config.entry.publicUrl!)
  if (
    setup.acme &&
    surveys.every(({ data }) => data === '') &&
    (await addressesOf(name)).length === 0
  ) {
    throw new RingsetError('MACHINE_UNFIT', `${name} does not resolve: add a DNS record first`)
  }
  const deployment = await updateDeployment(site.directory)
  for (const line of changeLines(site, surveys)) site.onProgress(line)
  return { surveys, deployment }
}

/** Checks that installing the operator's edits preserves the data and the guarantees. */
export async function mustBeSafe(site: Site, surveys: readonly Survey[]): Promise<void> {
  warnAboutSizes(site, surveys)
  mustKeepData(site, surveys)
  await mustKeepGuarantees(site, installedSources(surveys))
}

export interface Prepared {
  readonly surveys: readonly Survey[]
  readonly deployment: Deployment
}

/**
 * Installs one machine at a time. It stops at the first failure, so a mistake does not reach all
 * machines. Throws MACHINE_FAILED.
 * @param needsCertificate if true, throws ACME_FAILED when no certificate is issued. If false, a CA
 * failure cannot hold up a repair.
 * @param joiner a new member of a running SeaweedFS. It is installed first, so that two members can
 * store an upload while the third restarts.
 */
export async function installAll(
  site: Site,
  { surveys, deployment }: Prepared,
  needsCertificate: boolean,
  joiner?: string
): Promise<Deployment> {
  const { acme, seaweedfs = [] } = readDeployment(site.directory).setup
  const forget = existsSync(pathsOf(site.directory).change) ? '' : `rm -f ${installed.change}`
  const surveyOf = (name: string) => surveys.find(({ host }) => host === name)
  const machines = deployment.machines.filter(({ host }) => surveyOf(host))
  if (joiner !== undefined && !surveyOf(joiner)!.serviceFiles.includes('  store/')) {
    const others = seaweedfs.filter(host => host !== joiner)
    await awaitFilers(site, others)
  }
  const order = [joiner, ...seaweedfs]
  const rank = (host: string) => (order.includes(host) ? order.indexOf(host) : order.length)
  for (const { host, folder } of machines.toSorted((a, b) => rank(a.host) - rank(b.host))) {
    site.onProgress(`installing on ${host}`)
    const archive = archiveFor(site, surveyOf(host)!)
    if (archive) await installArchive(site.shell, host, archive)
    // The running masters do not know the new one, which could start a second Raft group. So it
    // stays stopped until `repairMasters`.
    const hold = host === joiner ? `${stopMaster}; ` : ''
    await send(site.shell, host, { folder }, `sh "$d/install.sh"; ${hold}${forget}`)
    // The other members must not restart while it copies the file names from them.
    if (host === joiner) await persist(site, () => mustServe(site, host))
  }
  const hosts = machines.map(({ host }) => host)
  if (seaweedfs.every(host => hosts.includes(host))) await repairMasters(site, seaweedfs)
  if (acme) await certify(site, hosts, needsCertificate)
  await awaitStore(
    site,
    seaweedfs.filter(host => hosts.includes(host))
  )
  return { ...deployment, machines }
}

/**
 * CAs limit the certificates issued per name, so new machines start with the first machine's
 * certificate.
 */
async function certify(site: Site, hosts: readonly string[], isNeeded: boolean): Promise<void> {
  let issued: string | undefined
  for (const host of hosts) {
    site.onProgress(`checking the public certificate of ${host}`)
    if (issued !== undefined) await site.shell(host, adopt, issued)
    await site.shell(host, renew).catch(({ message }: Error) => {
      if (isNeeded) throw new RingsetError('ACME_FAILED', message)
      site.onWarning(message)
    })
    issued ??= await site.shell(host, `cat ${installed.issued}`)
  }
}

/** Waits until the nodes are running and their groups have leaders. Throws TIMEOUT. */
export function awaitNodes(site: Site, without: readonly string[]): Promise<void> {
  return withNodes(site, without, (control, config) =>
    persist(site, async () => {
      const sample = await control.sample()
      const silent = sample.nodes.find(({ status }) => status === undefined)
      if (silent !== undefined) {
        const text = `node ${silent.id} is not responding at ${silent.controlAddress}; the firewall must allow access to that port from this computer`
        throw new RingsetError('UNREACHABLE', text)
      }
      const listed = withoutRolesOf(config, unlistedSets(config, sample))
      // A running node gets new roles only at its next start.
      const nodes = listed.nodes
        .filter(({ host }) => !without.includes(host))
        .map(node => ({ ...node, roles: node.roles.filter(({ role }) => role === 'entry') }))
      const [missing] = readiness({ ...listed, nodes }, sample).waitingFor
      if (missing !== undefined)
        throw new RingsetError('TIMEOUT', `the cluster is not ready until ${missing}`)
    })
  )
}

/** The paths that `uninstall` deletes in addition to the systemd units. */
export const leftovers = {
  keys: [
    installed.secrets,
    installed.proxy,
    installed.store,
    installed.issued,
    installed.sources,
    installed.change,
    '/etc/ringset/monitoring',
    '/etc/ringset/turn'
  ],
  program: [installed.programs, '/var/cache/ringset'],
  data: ['/etc/ringset', installed.data, '/var/lib/ringset-store', '/var/lib/ringset-proxy']
}

/** Stops and removes the units of a machine, and deletes these paths. Safe to retry. */
export async function uninstall(site: Site, host: string, paths: readonly string[]): Promise<void> {
  const script = `cd /etc/systemd/system
    for unit in $(cat /etc/ringset/units 2>/dev/null); do
      [ ! -e $unit ] || { systemctl disable --quiet --now $unit; rm $unit; }
    done
    systemctl daemon-reload
    /usr/sbin/nft delete table inet ringset-turn 2>/dev/null || true
    for path in ${paths.join(' ')}; do
      # A folder may be a mount point.
      rm -rf $path 2>/dev/null || find $path -mindepth 1 -delete
    done
    [ -e ${installed.command} ] || rm -f ${installed.command}`
  await site.shell(host, script)
}
