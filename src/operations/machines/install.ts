import { execFileSync } from 'node:child_process'
import { RingsetError } from '../../base/errors.ts'
import { version } from '../../base/version.ts'
import { installed } from '../../config/data-folder.ts'
import { withoutRolesOf } from '../../config/schema/schema.ts'
import { type Deployment, readDeployment, updateDeployment } from '../deploy/deploy.ts'
import { hostsOf, readSetup } from '../deploy/deploy-folder.ts'
import { readiness, unlistedSets } from '../launch/readiness.ts'
import { persist, type Site, withNodes } from './site.ts'
import { awaitStore } from './store.ts'

const unpack = `d=$(mktemp -d); trap 'rm -r "$d"' EXIT; mkdir "$d/files"; tar -x -o -C "$d/files"; sh "$d/files/install.sh"`
const renew = `systemctl start ringset-certificate.service ||
  { journalctl --no-pager --output=cat --lines=15 --unit=ringset-certificate.service >&2; exit 1; }`
/** Takes a certificate from its input, unless the machine has got one from the authority. */
const adopt = `cat ${installed.proxy}/certificate.pem ${installed.proxy}/key.pem | cmp -s - ${installed.issued} || exit 0
  setpriv --reuid ringset-proxy --regid ringset-proxy --clear-groups sh -ec \
    'umask 077; cat >$0.new; grep -q "END PRIVATE KEY" $0.new; : >\${0%/*}/changed; mv $0.new $0' ${installed.issued}`

/**
 * Updates the folders of the machines and installs them, one machine at a time. It stops at the
 * first failure, so a mistake does not reach all machines. Throws MACHINE_FAILED.
 * @param needsCertificate throw ACME_FAILED. Otherwise the authority cannot delay a repair.
 */
export async function installAll(
  site: Site,
  without: readonly string[],
  needsCertificate: boolean
): Promise<Deployment> {
  const deployment = await updateDeployment(site.directory)
  const { acme, seaweedfs = [] } = readSetup(site.directory)
  const machines = deployment.machines.filter(({ host }) => !without.includes(host))
  // A new member of the store copies the names of the files from those that run.
  const rank = (host: string) =>
    seaweedfs.includes(host) ? seaweedfs.indexOf(host) : seaweedfs.length
  for (const { host, folder } of machines.toSorted((a, b) => rank(a.host) - rank(b.host))) {
    site.onProgress(`installing on ${host}`)
    // The variable keeps the attributes of macOS out of the archive.
    const options = { maxBuffer: Infinity, env: { ...process.env, COPYFILE_DISABLE: '1' } }
    await site.shell(
      host,
      unpack,
      execFileSync('tar', ['-c', '-f', '-', '-C', folder, '.'], options)
    )
  }
  const hosts = machines.map(({ host }) => host)
  if (acme) await certify(site, hosts, needsCertificate)
  await awaitStore(
    site,
    seaweedfs.filter(host => hosts.includes(host))
  )
  return { ...deployment, machines }
}

/**
 * Authorities limit the certificates for one name, so new machines begin with that of the first.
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

/** Waits until the nodes run and their groups have leaders. Throws TIMEOUT. */
export function awaitNodes(site: Site, without: readonly string[]): Promise<void> {
  return withNodes(site, without, (control, config) =>
    persist(site, async () => {
      const sample = await control.sample()
      const silent = sample.nodes.find(({ status }) => status === undefined)
      if (silent !== undefined) {
        const text = `node ${silent.id} does not respond at ${silent.controlAddress}; the firewall must open that port to this computer`
        throw new RingsetError('UNREACHABLE', text)
      }
      const listed = withoutRolesOf(config, unlistedSets(config, sample))
      // A running node gets new roles only at its next start.
      const nodes = listed.nodes
        .filter(({ host }) => !without.includes(host))
        .map(node => ({ ...node, roles: node.roles.filter(({ role }) => role === 'entry') }))
      const [missing] = readiness({ ...listed, nodes }, sample).waitingFor
      if (missing !== undefined) throw new RingsetError('TIMEOUT', `not yet true: ${missing}`)
    })
  )
}

/** Throws MACHINE_FAILED unless each machine has the programs, and a new one has no data. */
export async function checkMachines(
  site: Site,
  hosts: readonly string[],
  storeHosts: readonly string[]
): Promise<void> {
  const { config, setup } = readDeployment(site.directory)
  for (const host of hosts) {
    site.onProgress(`checking ${host}`)
    const programs = ['ringset', '/usr/sbin/nginx', ...(storeHosts.includes(host) ? ['weed'] : [])]
    const folders = hostsOf(config, setup).includes(host)
      ? []
      : [`${installed.data}/nodes`, '/var/lib/ringset-store']
    const checks = [
      ...programs.map(name => [`command -v ${name}`, `install ${name} first`]),
      [`ringset --version | grep -Fw ${version}`, `install version ${version} of ringset first`],
      ...folders.map(path => [`[ ! -e ${path} ]`, `a new machine must have no data in ${path}`])
    ]
    await site.shell(
      host,
      checks.map(([test, text]) => `${test} || { echo ${text} >&2; exit 1; }`).join('\n')
    )
  }
}

/** Stops and disables the services of a machine, and deletes its keys. Its data stays. */
export async function uninstall(site: Site, host: string): Promise<void> {
  const script = `cd /etc/systemd/system
    for unit in ringset-*.timer ringset.target ringset.service ringset-node-*.service ringset-store-*.service ringset-proxy.service; do
      [ ! -e $unit ] || systemctl disable --now $unit
    done
    rm -rf ${installed.secrets} ${installed.proxy} ${installed.store} ${installed.issued}`
  await site.shell(host, script)
}
