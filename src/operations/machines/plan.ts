import { existsSync } from 'node:fs'
import { RingsetError } from '@ringset/base'
import {
  type ClusterConfig,
  checkConfigText,
  installed,
  type Machine,
  machinesOf,
  missingFileStore,
  type NodeConfig,
  plannedVerdicts,
  weakenings
} from '@ringset/control/config'
import type { CertificateFiles } from '@ringset/net'
import { addressesOf, readDeployment } from '../deploy/deploy.ts'
import { hostOfUrl, hostsOf, pathsOf, type Setup } from '../deploy/deploy-folder.ts'
import { type ConfigEdit, edited } from '../deploy/edits.ts'
import { furtherPortsNote } from '../deploy/processes.ts'
import { type StoreChoice, storeFields } from '../deploy/store-choice.ts'
import {
  layoutOf,
  type Placement,
  placeNodes,
  placeSet,
  placeStore,
  replicasOf,
  type SetRequest
} from './placement.ts'

/**
 * A requested change: machines to add or remove, a new file store, a new public address, or the
 * nodes of a set. A request without any of these only spreads the data over the sites.
 */
export interface Request {
  readonly add: readonly string[]
  readonly remove: readonly string[]
  /** The site of the new machines. Default: the removed machines' site. */
  readonly zone?: string | undefined
  readonly store?: StoreChoice | undefined
  readonly domain?: { readonly url: string; readonly certificate?: CertificateFiles | undefined }
  readonly addSet?: SetRequest
  /** A set that has left the routing table. */
  readonly removeSet?: string
}

/** One idempotent step of a plan. */
export type Step = { readonly text: string } & (
  | {
      readonly do: 'configure'
      readonly edit: ConfigEdit
      readonly setup: Setup
      /** The machine that replaces a member of SeaweedFS. */
      readonly joiner?: string | undefined
    }
  | { readonly do: 'copy' | 'finish'; readonly host: string; readonly folder: string }
  | { readonly do: 'leave'; readonly moved?: Placement['moved'] }
  | { readonly do: 'erase'; readonly replicas: readonly StaleReplica[] }
  | { readonly do: 'stop-store' | 'erase-store'; readonly host: string }
  | { readonly do: 'join' | 'stop' | 'replicate' | 'roll' | 'verify' | 'backup' }
)

/** A replica that has moved off a machine that remains in the cluster. */
interface StaleReplica {
  readonly node: string
  readonly host: string
  readonly group: string
}

export interface Plan {
  readonly request: Request
  /** The machines after the change, and which of them run SeaweedFS. */
  readonly hosts: readonly string[]
  readonly storeHosts: readonly string[]
  readonly steps: readonly Step[]
  /** What the operator must know or do. */
  readonly notes: readonly string[]
  /** The guarantees that are weaker afterwards. Such a change needs consent. */
  readonly weakened?: readonly string[]
}

const refusal = (text: string) => new RingsetError('USAGE', text)
const configOf = (text: string) => checkConfigText(text).config!

/**
 * Plans a deployment change. Reads only the deployment folder and the DNS. Throws USAGE and
 * CONFIG_INVALID.
 * @param absent see `placeNodes`.
 */
export async function planChange(
  directory: string,
  request: Request,
  absent?: Placement['moved']
): Promise<Plan> {
  const { config, text, setup } = readDeployment(directory)
  const { add, remove, store } = request
  if (isDone(config, setup, request) && !existsSync(pathsOf(directory).change)) {
    const notes = [`If ${add.join(' or ')} has lost its disk, run \`ringset deploy install\`.`]
    const storeHosts = setup.seaweedfs ?? []
    return { request, hosts: hostsOf(config), storeHosts, steps: [], notes, weakened: [] }
  }
  const hosts = hostsAfter(config, setup, request)
  const addresses = async (list: readonly string[]) =>
    (await Promise.all(list.map(addressesOf))).flat()
  const [addProxies, used, former] = await Promise.all([
    addresses(add),
    addresses(hosts),
    addresses(remove)
  ])
  const files = store && storeFields(store, config.entry.publicUrl!, hosts)
  const steps = files ? moveSteps(config, { files, addProxies }) : []
  const { addNodes, lastNumber, moved, homes, machines } = placeNodes(
    config,
    request,
    setup.lastNumber ?? 0,
    absent
  )
  const removeProxies = former.filter(address => !used.includes(address))
  const last = { removeHosts: remove, removeReplicas: moved, homes, removeProxies, hasJoined: true }
  const during = configOf(edited(text, { files, addNodes, addProxies }))
  const hadFiles = config.files.enabled && missingFileStore(config) === undefined
  if (hadFiles && missingFileStore(during) !== undefined) {
    throw refusal('several machines must share the files: add --seaweedfs, --s3 or --files-folder')
  }
  const after = configOf(edited(text, { files, addNodes, ...last }))
  const { seaweedfs, leaving } = storeChange(machines, setup, remove)

  const joining = during.nodes.filter(({ host }) => !remove.includes(host))
  const joiners = replicasOf(joining).filter(({ joins }) => joins)
  if (addNodes !== '') {
    const text = `issue certificates, and start ${nodesText(during.nodes.slice(config.nodes.length))}`
    steps.push({ do: 'configure', text, edit: { addNodes, addProxies }, setup: { lastNumber } })
  }
  if (joiners.length > 0)
    steps.push({
      do: 'join',
      text: `add replicas and promote them to voters: ${replicasText(joiners)}`
    })
  const stale = replicasOf(config.nodes).filter(replica =>
    moved.some(({ node, group }) => replica.node === node && replica.group === group)
  )
  steps.push(...leaveSteps(config, remove, stale, leaving))
  const hasHomes = Object.keys(homes).length > 0
  if (add.length + remove.length + moved.length > 0 || leaving || hasHomes) {
    const text = `install the final configuration${leaving ? `, with SeaweedFS on ${seaweedfs!.join(', ')}; uploads can fail for about a minute at each restart` : ''}`
    const joiner = seaweedfs?.find(host => !setup.seaweedfs!.includes(host))
    const next = { lastNumber, ...(seaweedfs && { seaweedfs }) }
    steps.push({ do: 'configure', text, edit: last, setup: next, joiner }, rollStep(hosts))
  }
  if (leaving) steps.push({ do: 'replicate', text: 'check that each file has two copies' })
  if (leaving || store)
    steps.push({ do: 'verify', text: 'check that each machine finds all files' })
  steps.push(...eraseSteps(stale))
  if (leaving && !remove.includes(leaving))
    steps.push({ do: 'erase-store', host: leaving, text: `delete the files on ${leaving}` })

  const idle = add.filter(host => !joiners.some(joiner => joiner.host === host))
  const storeHosts = store?.kind === 'seaweedfs' ? placeStore(machinesOf(after), []) : seaweedfs
  const notes = [
    ...(await notesOf(config, request, idle)),
    ...Object.entries(homes).map(([set, site]) => `Set ${set} will be homed in ${site}.`)
  ]
  const weakened = weakenings(
    plannedVerdicts(config, setup.seaweedfs),
    plannedVerdicts(after, storeHosts)
  )
  return { request, hosts, storeHosts: storeHosts ?? [], steps, notes, weakened }
}

/**
 * Whether the deployment already is as an addition or a replacement would leave it. A removal alone
 * does not count, because a misspelled host would look the same.
 */
function isDone(config: ClusterConfig, setup: Setup, { add, remove, zone, store }: Request) {
  const isAdded = (host: string) =>
    config.nodes.some(node => node.host === host && node.zone === (zone ?? node.zone))
  const hasStore =
    store === undefined ||
    (hostsOf(config).length > 1 && (store.kind === 'seaweedfs') === (setup.seaweedfs !== undefined))
  const isRemoved = (host: string) => !hostsOf(config, setup).includes(host)
  return add.length > 0 && add.every(isAdded) && remove.every(isRemoved) && hasStore
}

/**
 * Plans the SeaweedFS machines after a change. `leaving` is the machine removed from SeaweedFS, if
 * any. Throws USAGE.
 */
function storeChange(machines: readonly Machine[], setup: Setup, remove: readonly string[]) {
  const present = setup.seaweedfs
  if (present === undefined) return { seaweedfs: undefined, leaving: undefined }
  const best = placeStore(machines, present)
  const gone = present.filter(host => remove.includes(host))
  if (gone.length > 1 || best.length < 3) {
    throw refusal('SeaweedFS needs three machines, and only one of them can be replaced at a time')
  }
  // Replace one member at a time, because each file has only two copies. The next `deploy machine
  // rebalance` replaces the next member.
  const leaving = gone[0] ?? present.findLast(host => !best.includes(host))
  const members = [...present.filter(host => host !== leaving), ...best]
  return { seaweedfs: [...new Set(members)].slice(0, 3), leaving }
}

/** Plans the nodes of a set, or their removal. Throws USAGE and CONFIG_INVALID. */
export function planSetNodes(directory: string, request: Request): Plan {
  const { config, text, setup } = readDeployment(directory)
  const { addSet, removeSet } = request
  const hosts = hostsOf(config)
  const edit: ConfigEdit = addSet ? placeSet(config, addSet) : { removeSet: removeSet! }
  const after = configOf(edited(text, edit))
  const id = addSet?.id ?? removeSet!
  const routers = replicasOf((addSet ? after : config).nodes).filter(({ group }) => group === id)
  const home = edit.addSet?.zone === undefined ? '' : `, and its home in ${edit.addSet.zone}`
  const newNodes = after.nodes.slice(config.nodes.length).map(node => node.id)
  const processes = newNodes.length > 0 ? `; new processes: ${newNodes.join(', ')}` : ''
  const what = addSet
    ? `install set ${id}, with replicas on ${routers.map(({ host }) => host).join(', ')}${home}${processes}`
    : `remove set ${id} and its roles from the machines`
  const steps: Step[] = [{ do: 'configure', text: what, edit, setup: {} }]
  const hasOtherRoles = ({ id, roles }: NodeConfig) =>
    roles.length !== (config.nodes.find(node => node.id === id)?.roles ?? roles).length
  if (after.nodes.some(hasOtherRoles)) steps.push(rollStep(hosts))
  if (removeSet !== undefined) {
    steps.push(...eraseSteps(routers))
    if (config.backup.to)
      steps.push({ do: 'backup', text: 'make a backup, because the earlier ones need that set' })
  }
  const needsPorts = layoutOf(config) === 'machine' && layoutOf(after) !== 'machine'
  const notes = needsPorts ? [furtherPortsNote] : []
  return { request, hosts, storeHosts: setup.seaweedfs ?? [], steps, notes }
}

function eraseSteps(replicas: readonly StaleReplica[]): Step[] {
  const text = `delete the data of ${replicasText(replicas)}`
  return replicas.length > 0 ? [{ do: 'erase', replicas, text }] : []
}

function hostsAfter(
  config: ClusterConfig,
  setup: Setup,
  { add, remove, store }: Request
): string[] {
  const before = hostsOf(config)
  const known = add.find(host => before.includes(host))
  if (known !== undefined) {
    throw refusal(
      `${known} is already in the cluster; if it has lost its disk, run \`ringset deploy install\``
    )
  }
  const unknown = remove.find(host => !hostsOf(config, setup).includes(host))
  if (unknown !== undefined)
    throw refusal(`there is no machine ${unknown}; the machines are ${before.join(', ')}`)
  const hosts = [...before.filter(host => !remove.includes(host)), ...add]
  if (hosts.length === 0) throw refusal('the last machine cannot be removed')
  const name = hostOfUrl(config.entry.publicUrl!)
  if (add.length > 0 && [...before, ...add].includes(name)) {
    throw refusal(
      `${name} is the public name, so it cannot be the \`host\` of one of several machines`
    )
  }
  if (store && config.files.s3.url !== undefined)
    throw refusal(`the files are already in ${config.files.s3.url}`)
  if (store?.kind === 'folder' && store.path === folderOf(config))
    throw refusal(`the files are already in ${store.path}`)
  return hosts
}

const folderOf = ({ files }: ClusterConfig): string => files.folder ?? `${installed.data}/files`

/**
 * The steps that move the files. They come first, because a new entry point must never serve users
 * without the files.
 */
function moveSteps(config: ClusterConfig, edit: ConfigEdit): Step[] {
  const start: Step = { do: 'configure', text: 'set up the new file store', edit, setup: {} }
  const roll = rollStep(hostsOf(config))
  const host = config.nodes.find(({ roles }) => roles.some(({ role }) => role === 'entry'))?.host
  if (host === undefined || missingFileStore(config) !== undefined) return [start, roll]
  const folder = folderOf(config)
  return [
    start,
    { do: 'copy', host, folder, text: `copy the files from ${folder} on ${host}` },
    roll,
    {
      do: 'finish',
      host,
      folder,
      text: 'copy the newest files, verify all files, and delete them from that folder'
    }
  ]
}

/** @param leavesStore the machine removed from SeaweedFS. */
function leaveSteps(
  config: ClusterConfig,
  remove: readonly string[],
  moved: readonly StaleReplica[],
  leavesStore: string | undefined
): Step[] {
  const replicas = [
    ...replicasOf(config.nodes).filter(({ host }) => remove.includes(host)),
    ...moved
  ]
  const steps: Step[] = []
  if (replicas.length > 0)
    steps.push({
      do: 'leave',
      moved,
      text: `remove replicas permanently: ${replicasText(replicas)}`
    })
  if (remove.length > 0) {
    const text = `if ${remove.join(', ')} responds: drain it, stop it, and delete its keys`
    steps.push({ do: 'stop', text })
  }
  if (leavesStore === undefined) return steps
  if (!remove.includes(leavesStore))
    steps.push({ do: 'stop-store', host: leavesStore, text: `stop SeaweedFS on ${leavesStore}` })
  return [...steps, { do: 'replicate', text: 'make a second copy of its files' }]
}

export function rollStep(hosts: readonly string[]): Step {
  const effect =
    hosts.length < 3 ? 'users wait a few seconds during each restart' : 'users do not wait'
  return { do: 'roll', text: `restart the nodes one at a time; ${effect}` }
}

async function notesOf(
  config: ClusterConfig,
  { add, remove }: Request,
  idle: readonly string[]
): Promise<string[]> {
  const name = hostOfUrl(config.entry.publicUrl!)
  const notes: string[] = []
  for (const host of remove) {
    notes.push(
      `${name} must no longer resolve to ${host}. Its data stays on its disk: switch it off, keep any backups that are there, and erase it.`
    )
  }
  if (add.length > 0)
    notes.push(`Afterwards, add a DNS record so that ${name} also resolves to ${add.join(', ')}.`)
  for (const host of [...add, ...remove]) {
    if ((await addressesOf(host)).length > 0) continue
    notes.push(`${host} cannot be resolved from this machine: correct \`proxies\` in cluster.yaml.`)
  }
  for (const host of idle)
    notes.push(
      `All groups have their replicas, so ${host} only serves connections until you add a set.`
    )
  if (config.cluster.relays.length > 0)
    notes.push('Afterwards, update each relay with `ringset deploy relay init`.')
  return notes
}

const nodesText = (nodes: readonly NodeConfig[]): string =>
  nodes.map(({ id, host }) => `${id} on ${host}`).join(', ')

const replicasText = (replicas: readonly StaleReplica[]): string =>
  replicas.map(({ group, node }) => `${group || 'arbiter'} on ${node}`).join(', ')
