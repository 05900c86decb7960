import { RingsetError } from '../../base/errors.ts'
import { checkConfigText } from '../../config/config.ts'
import { installed } from '../../config/data-folder.ts'
import { missingFileStore } from '../../config/rules/file-rules.ts'
import type { ClusterConfig, NodeConfig } from '../../config/schema/schema.ts'
import type { CertificateFiles } from '../../net/certificate.ts'
import { addressesOf, readDeployment } from '../deploy/deploy.ts'
import { hostOfUrl, hostsOf, type Setup } from '../deploy/deploy-folder.ts'
import { type ConfigEdit, edited } from '../deploy/edits.ts'
import { type StoreChoice, storeFields } from '../deploy/store-choice.ts'
import { placeNodes, replicasOf } from './placement.ts'

/** Machines that come and go, a new store for the files, or a new public address. */
export interface Request {
  readonly add: readonly string[]
  readonly remove: readonly string[]
  /** The site of the new machines. Default: that of the removed ones. */
  readonly zone?: string | undefined
  readonly store?: StoreChoice | undefined
  readonly domain?: { readonly url: string; readonly certificate?: CertificateFiles | undefined }
}

/** Each step may be repeated. */
export type Step = { readonly text: string } & (
  | { readonly do: 'configure'; readonly edit: ConfigEdit; readonly setup: Setup }
  | { readonly do: 'copy' | 'finish'; readonly host: string; readonly folder: string }
  | { readonly do: 'join' | 'leave' | 'stop' | 'replicate' | 'roll' | 'verify' }
)

export interface Plan {
  readonly request: Request
  /** The machines afterwards, and those of them with SeaweedFS. */
  readonly hosts: readonly string[]
  readonly storeHosts: readonly string[]
  readonly steps: readonly Step[]
  /** What the operator must know or do. */
  readonly notes: readonly string[]
}

const refusal = (text: string) => new RingsetError('USAGE', text)
const configOf = (text: string) => checkConfigText(text).config!

/** Reads only the folder of the deployment and the DNS. Throws USAGE and CONFIG_INVALID. */
export async function planChange(directory: string, request: Request): Promise<Plan> {
  const { config, text, setup } = readDeployment(directory)
  const { add, remove, store } = request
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
  const { addNodes, lastNumber } = placeNodes(config, request, setup.lastNumber ?? 0)
  const removeProxies = former.filter(address => !used.includes(address))
  const last = { removeHosts: remove, removeProxies, hasJoined: true }
  const after = configOf(edited(text, { files, addNodes, addProxies }))
  const hadFiles = config.files.enabled && missingFileStore(config) === undefined
  if (hadFiles && missingFileStore(after) !== undefined) {
    throw refusal('several machines must share the files: add --seaweedfs, --s3 or --files-folder')
  }
  edited(text, { addNodes, ...last })

  const staying = setup.seaweedfs?.filter(host => !remove.includes(host))
  const seaweedfs = staying && [...new Set([...staying, ...add, ...hosts])].slice(0, 3)
  const changesStore = staying !== undefined && staying.length < 3
  if (changesStore && (staying.length < 2 || seaweedfs!.length < 3)) {
    throw refusal('SeaweedFS needs three machines, and only one of them can be replaced at a time')
  }
  const joining = after.nodes.filter(({ host }) => !remove.includes(host))
  const joiners = replicasOf(joining).filter(({ joins }) => joins)
  if (addNodes !== '') {
    const text = `issue certificates, and start ${nodesText(after.nodes.slice(config.nodes.length))}`
    steps.push({ do: 'configure', text, edit: { addNodes, addProxies }, setup: { lastNumber } })
  }
  if (joiners.length > 0)
    steps.push({ do: 'join', text: `add replicas, and give them votes: ${replicasText(joiners)}` })
  if (remove.length > 0) steps.push(...leaveSteps(config, remove, changesStore))
  if (add.length + remove.length > 0) {
    const text = `install the final configuration${changesStore ? `, with SeaweedFS on ${seaweedfs!.join(', ')}` : ''}`
    steps.push(
      { do: 'configure', text, edit: last, setup: { lastNumber, ...(seaweedfs && { seaweedfs }) } },
      rollStep(hosts)
    )
  }
  if (changesStore || store)
    steps.push({ do: 'verify', text: 'check that each machine finds all files' })
  const idle = add.filter(host => !joiners.some(joiner => joiner.host === host))
  const storeHosts = store?.kind === 'seaweedfs' ? hosts.slice(0, 3) : (seaweedfs ?? [])
  return { request, hosts, storeHosts, steps, notes: await notesOf(config, request, hosts, idle) }
}

function hostsAfter(
  config: ClusterConfig,
  setup: Setup,
  { add, remove, store }: Request
): string[] {
  const before = hostsOf(config)
  if (add.length + remove.length === 0 && !store)
    throw refusal('name the new store with --seaweedfs, --s3 or --files-folder')
  const known = add.find(host => before.includes(host))
  if (known !== undefined) {
    throw refusal(
      `${known} is in the cluster already; if it has lost its disk, run \`ringset deploy install\``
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
    throw refusal(`the files are in ${config.files.s3.url} already`)
  if (store?.kind === 'folder' && store.path === folderOf(config))
    throw refusal(`the files are in ${store.path} already`)
  return hosts
}

const folderOf = ({ files }: ClusterConfig): string => files.folder ?? `${installed.data}/files`

/** These come first: a new entry point must never serve users without the files. */
function moveSteps(config: ClusterConfig, edit: ConfigEdit): Step[] {
  const start: Step = { do: 'configure', text: 'set up the new store for files', edit, setup: {} }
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
      text: 'copy the newest files, check all, and delete them from that folder'
    }
  ]
}

function leaveSteps(
  config: ClusterConfig,
  remove: readonly string[],
  changesStore: boolean
): Step[] {
  const nodes = config.nodes.filter(({ host }) => remove.includes(host))
  const steps: Step[] = [
    {
      do: 'leave',
      text: `remove replicas permanently: ${replicasText(replicasOf(nodes)) || 'none'}`
    },
    { do: 'stop', text: `if ${remove.join(', ')} responds: drain it, stop it, and delete its keys` }
  ]
  if (changesStore) steps.push({ do: 'replicate', text: 'make a second copy of its files' })
  return steps
}

export function rollStep(hosts: readonly string[]): Step {
  const effect = hosts.length < 3 ? 'users wait some seconds for each' : 'users do not wait'
  return { do: 'roll', text: `restart the nodes one at a time; ${effect}` }
}

async function notesOf(
  config: ClusterConfig,
  { add, remove }: Request,
  hosts: readonly string[],
  idle: readonly string[]
): Promise<string[]> {
  const name = hostOfUrl(config.entry.publicUrl!)
  const notes: string[] = []
  for (const host of remove) {
    notes.push(
      `${name} must no longer lead to ${host}. Its data stays on its disk: switch it off, keep any backups that are there, and erase it.`
    )
  }
  if (add.length > 0) notes.push(`At the end, let ${name} lead to ${add.join(', ')} too.`)
  for (const host of [...add, ...remove]) {
    if ((await addressesOf(host)).length > 0) continue
    notes.push(`The address of ${host} is not known here: correct \`proxies\` in cluster.yaml.`)
  }
  for (const host of idle)
    notes.push(
      `All groups have their replicas, so ${host} only serves connections until you add a set.`
    )
  if (config.cluster.relays.length > 0)
    notes.push('At the end, update each relay with `ringset relay init`.')
  if (hosts.length < 3) notes.push('With fewer than three machines, none may fail.')
  return notes
}

const nodesText = (nodes: readonly NodeConfig[]): string =>
  nodes.map(({ id, host }) => `${id} on ${host}`).join(', ')

const replicasText = (replicas: ReturnType<typeof replicasOf>): string =>
  replicas.map(({ group, node }) => `${group || 'arbiter'} on ${node}`).join(', ')
