import { counted, hostPort, RingsetError } from '@ringset/base'
import { parseJson } from '@ringset/base/input'
import { installed, machinesOf, storeDataCentres, storePorts } from '@ringset/control/config'
import { readDeployment } from '../deploy/deploy.ts'
import { bucket } from '../deploy/seaweedfs.ts'
import { persist, type Site } from './site.ts'

const querySeconds = 20
const dataFolder = '/var/lib/ringset-store'
export const stopMaster = 'systemctl stop ringset-store-master.service'
const logAdvice = 'check the firewall, and `journalctl -t ringset-store`'

function shellCommand(seconds: number): string {
  const addresses = `-master=127.0.0.1:${storePorts.master} -filer=127.0.0.1:${storePorts.filer}`
  return `timeout -s KILL ${seconds} weed -logtostderr -config_dir=${installed.store} shell ${addresses}`
}

/**
 * Runs commands in the SeaweedFS shell. Older versions exit with success even after an error, so
 * callers must check its output.
 */
function weed(
  site: Site,
  host: string,
  commands: string[],
  seconds = querySeconds
): Promise<string> {
  const script = `${shellCommand(seconds)} || { echo SeaweedFS does not respond >&2; exit 1; }`
  return site.shell(host, script, `${commands.join('\n')}\n`)
}

/**
 * Waits until the leader lists exactly the filers of these machines, which can take minutes after a
 * machine is lost. A new filer copies the file names only at its first start, from a listed filer.
 */
export function awaitFilers(site: Site, hosts: readonly string[]): Promise<void> {
  const expected = hosts.map(host => hostPort(host, storePorts.filer)).sort()
  const address = new RegExp(`(?<=\\* )\\S+:${storePorts.filer}`, 'g')
  return persist(site, async () => {
    const listed = new Set((await weed(site, hosts[0]!, ['cluster.ps'])).match(address))
    if ([...listed].sort().join() === expected.join()) return
    const text = `SeaweedFS on ${hosts.join(', ')} is not ready for a new member: ${logAdvice}`
    throw new RingsetError('FILE_STORE_FAILED', text)
  })
}

/**
 * Restarts all masters together if one has no leader or still counts a former member. They keep no
 * state on disk, so they then form a new Raft group. A rolling restart cannot do that: it either
 * passes on the old log with the former member, or loses the log and never elects a leader.
 * @param members all members, because only the one with the lowest address starts a new group.
 */
export async function repairMasters(site: Site, members: readonly string[]): Promise<void> {
  const onAll = (script: string) => Promise.all(members.map(host => site.shell(host, script)))
  // A master delays its response during an election.
  const statuses = await onAll(`curl --silent --noproxy '*' --max-time ${querySeconds} \
    --cacert ${installed.store}/ca.pem --cert ${installed.store}/own.pem \
    https://127.0.0.1:${storePorts.master}/cluster/status || true`)
  const isMember = (address: string) =>
    members.some(host => address.startsWith(hostPort(host, storePorts.master)))
  const isHealthy = (text: string) => {
    const status = parseJson(text) as { Leader?: string; Peers?: string[] } | undefined
    return [status?.Leader ?? '', ...(status?.Peers ?? [])].every(isMember)
  }
  if (statuses.every(isHealthy)) return
  site.onProgress('restarting the masters of SeaweedFS; uploads fail until they have a leader')
  await onAll(stopMaster)
  await onAll('systemctl start ringset-store-master.service')
}

/**
 * Creates the bucket, and waits until each machine has joined the store, receives the others'
 * changes, and knows the bucket.
 */
export async function awaitStore(site: Site, hosts: readonly string[]): Promise<void> {
  for (const host of hosts) {
    site.onProgress(`checking SeaweedFS on ${host}`)
    await persist(site, () => mustHaveJoined(site, host, hosts))
  }
  await awaitSubscriptions(site, hosts)
  for (const host of hosts) await persist(site, () => writeBucket(site, host, host === hosts[0]))
}

async function mustHaveJoined(site: Site, host: string, hosts: readonly string[]): Promise<void> {
  const servers = await weed(site, host, ['cluster.ps'])
  const absent = hosts.find(host => !servers.includes(hostPort(host, storePorts.volume)))
  if (absent !== undefined) {
    const text = `SeaweedFS on ${absent} has not joined: ${logAdvice}`
    throw new RingsetError('FILE_STORE_FAILED', text)
  }
  await mustServe(site, host)
}

/** Throws until the S3 server listens. A new member first copies all file names. */
export async function mustServe({ shell }: Site, host: string): Promise<void> {
  await shell(
    host,
    `ss -Hltn sport = :${storePorts.s3} | grep . || { echo no S3 server >&2; exit 1; }`
  )
}

/**
 * Restarts a filer that does not receive another filer's changes. Each is restarted only once,
 * because it may also be behind after an outage.
 */
async function awaitSubscriptions(site: Site, hosts: readonly string[]): Promise<void> {
  const restarted = new Set<string>()
  await persist(site, async () => {
    for (const host of hosts) await mustServe(site, host)
    const missed = await Promise.all(
      hosts.map(host => site.shell(host, `sh ${installed.store}/filer.sh check`))
    )
    const behind = hosts.filter((_, i) => missed[i]!.trim() !== '')
    if (behind.length === 0) return
    const next = behind.find(host => !restarted.has(host))
    if (next !== undefined) {
      site.onProgress(`restarting the filer of SeaweedFS on ${next}`)
      restarted.add(next)
      await site.shell(next, 'systemctl try-restart ringset-store-filer.service')
    }
    const text = `SeaweedFS on ${behind.join(', ')} is not receiving changes from the other machines: ${logAdvice}`
    throw new RingsetError('FILE_STORE_FAILED', text)
  })
}

/**
 * An S3 server caches a missing bucket for 15 minutes, and may receive only the changes of its own
 * filer. So each filer rewrites the bucket's entry. From 4.48 on, it refuses that.
 */
async function writeBucket(site: Site, host: string, isFirst: boolean): Promise<void> {
  const script = `${shellCommand(querySeconds)} 2>&1 || true`
  const create = () => site.shell(host, script, `s3.bucket.create -name ${bucket}\n`)
  if (!(await weed(site, host, ['s3.bucket.list'])).includes(bucket)) {
    if (isFirst) await create()
  } else if (/created bucket|already exists/.test(await create())) return
  throw new RingsetError('FILE_STORE_FAILED', `SeaweedFS on ${host} has no bucket yet`)
}

/**
 * Waits until these machines have a copy of each volume in two data centres. Does nothing if they
 * are all in one, because SeaweedFS would not place a second copy there.
 */
export async function replicate(site: Site, hosts: readonly string[]): Promise<void> {
  const { config, setup } = readDeployment(site.directory)
  const members = setup.seaweedfs!
  const all = storeDataCentres(machinesOf(config), members)
  const centres = hosts.map(host => all[members.indexOf(host)]!)
  if (new Set(centres).size < 2) return
  const ask = (commands: string[], seconds?: number) => weed(site, hosts[0]!, commands, seconds)
  await persist(site, async () => {
    const fault = copiesFault(await ask(['cluster.ps', 'volume.list']), hosts, centres)
    if (fault === undefined) return
    site.onProgress(fault)
    await ask(
      ['lock', 'volume.fix.replication -apply', 'unlock'],
      Math.ceil(site.timeoutMs / 1_000)
    )
    throw new RingsetError('FILE_STORE_FAILED', fault)
  })
}

/**
 * Deletes the data of a former member. Throws FILE_STORE_FAILED if it has a volume that the store
 * does not know: `replicate` cannot count the volumes of a server that was already down.
 */
export async function eraseStore(site: Site, host: string): Promise<void> {
  const [member] = readDeployment(site.directory).setup.seaweedfs!
  const names = await site.shell(host, `ls ${dataFolder}`)
  await persist(site, async () => {
    const fault = eraseFault(await weed(site, member!, ['volume.list']), host, names)
    if (fault !== undefined) throw new RingsetError('FILE_STORE_FAILED', fault)
  })
  await site.shell(host, `rm -rf ${installed.store}; find ${dataFolder} -mindepth 1 -delete`)
}

/**
 * @param listing the output of `volume.list`.
 * @param names the names of the files in the data directory on `host`, one per line.
 */
export function eraseFault(listing: string, host: string, names: string): string | undefined {
  if (!isComplete(listing)) return notListed
  const known = idsIn(listing)
  const sole = [...names.matchAll(/^(?:.*_)?(\d+)\.dat$/gm)]
    .filter(([, id]) => !known.includes(id!))
    .map(([name]) => name)
  if (sole.length === 0) return undefined
  return `only ${host} has ${sole.join(', ')}: copy each with its .idx and .vif file to ${dataFolder} on a machine of the store, keeping the owner, and restart ringset-store-volume there`
}

const notListed = 'SeaweedFS has not listed its volumes'
const isComplete = (listing: string): boolean => listing.includes('total size')
const idsIn = (listing: string): string[] => listing.match(/(?<=volume id:)\d+/gi) ?? []

/**
 * @param listing the output of `cluster.ps`, and of `volume.list`, which omits empty servers.
 * @param centres the data centre of each host.
 */
export function copiesFault(
  listing: string,
  hosts: readonly string[],
  centres = hosts
): string | undefined {
  if (!isComplete(listing)) return notListed
  const servers = listing.split(/^ *DataNode /m).slice(1)
  const copies = new Map(idsIn(listing).map(id => [id, new Set<string>()]))
  for (const [i, host] of hosts.entries()) {
    const address = hostPort(host, storePorts.volume)
    const own = servers.filter(text => text.startsWith(address))
    if (!listing.includes(` ${address}`)) return `SeaweedFS is not running on ${host}`
    for (const id of own.flatMap(idsIn)) copies.get(id)!.add(centres[i]!)
  }
  const lacking = [...copies.values()].filter(({ size }) => size < 2).length
  return lacking === 0 ? undefined : `SeaweedFS is missing a copy of ${counted(lacking, 'volume')}`
}
