import { isIP } from 'node:net'
import { RingsetError } from '@ringset/base'
import { type ClusterConfigInput, checkConfigText, storePorts } from '@ringset/control/config'
import { type Document, isMap, isSeq, parseDocument, type YAMLMap, type YAMLSeq } from 'yaml'
import { bucket } from './seaweedfs.ts'
import { everyAddress, publicAddresses } from './templates.ts'

/** An idempotent configuration edit. */
export interface ConfigEdit {
  /** Replaces the store. */
  readonly files?: Pick<NonNullable<ClusterConfigInput['files']>, 'folder' | 's3'> | undefined
  /** Replaces `calls.turn`. */
  readonly turn?: object | undefined
  /** Moves the public address, and the addresses that `deploy init` has derived from it. */
  readonly domain?: { readonly url: string; readonly origins: readonly string[] }
  /** The nodes to add, as a YAML list. If a node already exists, its missing roles are added. */
  readonly addNodes?: string
  readonly addSet?: NonNullable<ClusterConfigInput['sets']>[number]
  /** The id of a set to remove. The set's roles are removed too. */
  readonly removeSet?: string
  /** The replicas to remove. `group` is a set, or empty for the arbiters. */
  readonly removeReplicas?: readonly { readonly node: string; readonly group: string }[]
  /** New home sites, keyed by set id. */
  readonly homes?: Readonly<Record<string, string>>
  readonly removeHosts?: readonly string[]
  /** Maps old hosts to new hosts. For `publicHost`, see `Layout`. */
  readonly moveHosts?: {
    readonly moves: ReadonlyMap<string, string>
    readonly publicHost: string | undefined
  }
  /** Replaces `backup.recipients`. */
  readonly recipients?: readonly string[]
  readonly addProxies?: readonly string[]
  readonly removeProxies?: readonly string[]
  /** Removes `join` from all replicas. */
  readonly hasJoined?: boolean
}

/** Applies an edit to the configuration text, preserving comments. Throws CONFIG_INVALID. */
export function edited(text: string, edit: ConfigEdit): string {
  const { files, addNodes, removeHosts = [], addProxies = [], removeProxies = [] } = edit
  const document: Document = parseDocument(text)
  const nodes = document.get('nodes') as YAMLSeq<YAMLMap>
  if (edit.turn) document.setIn(['calls', 'turn'], document.createNode(edit.turn))
  if (edit.domain) moveDomain(document, edit.domain)
  if (edit.moveHosts) {
    const { proxies = [] } = document.toJS().cluster ?? {}
    moveHosts(nodes.items, edit.moveHosts, [...proxies, ...addProxies])
  }
  if (edit.recipients)
    document.setIn(['backup', 'recipients'], document.createNode(edit.recipients))
  if (files !== undefined) {
    if (document.has('files')) document.deleteIn(['files', 'folder'])
    for (const [key, value] of Object.entries(files))
      document.setIn(['files', key], document.createNode(value))
  }
  for (const node of mapsOf(parseDocument(addNodes ?? '').contents)) {
    const known = nodes.items.find(other => other.get('id') === node.get('id'))
    if (known === undefined) nodes.add(node)
    else addRoles(known, mapsOf(node.get('roles')))
  }
  editSets(document, edit)
  nodes.items = nodes.items.filter(
    node => !removeHosts.includes(String(node.get('host'))) && roleList(node).items.length > 0
  )
  if (edit.hasJoined) for (const role of rolesOf(document)) role.delete('join')
  // The second list is usually an alias of the first.
  for (const list of [
    document.getIn(['cluster', 'proxies']),
    document.getIn(['entry', 'trustedProxies'])
  ]) {
    if (!isSeq(list)) continue
    const all = new Set([...(list.toJSON() as string[]), ...addProxies])
    list.items = [...all].filter(address => !removeProxies.includes(address))
  }
  const result = document.toString({ lineWidth: 0 })
  const [problem] = checkConfigText(withPublicAddresses(result)).problems
  if (problem) throw new RingsetError('CONFIG_INVALID', `${problem.field} ${problem.text}`)
  return result
}

const roleList = (node: YAMLMap) => node.get('roles') as YAMLSeq<YAMLMap>

function addRoles(node: YAMLMap, roles: readonly YAMLMap[]): void {
  const nameOf = (role: YAMLMap) => ['role', 'set', 'id'].map(key => role.get(key)).join()
  const present = roleList(node).items.map(nameOf)
  roleList(node).items.push(...roles.filter(role => !present.includes(nameOf(role))))
}

function editSets(document: Document, edit: ConfigEdit): void {
  const { addSet, removeSet, removeReplicas = [], homes = {} } = edit
  const sets = document.get('sets') as YAMLSeq<YAMLMap>
  if (addSet && sets.items.every(set => set.get('id') !== addSet.id)) {
    sets.add(document.createNode(addSet, { flow: true }) as YAMLMap)
  }
  sets.items = sets.items.filter(set => set.get('id') !== removeSet)
  for (const [id, zone] of Object.entries(homes)) {
    sets.items.find(set => set.get('id') === id)?.set('zone', zone)
  }
  for (const node of mapsOf(document.get('nodes'))) {
    const groups = removeReplicas.flatMap(one => (one.node === node.get('id') ? one.group : []))
    const leaves = (role: YAMLMap): boolean => {
      const set = String(role.get('set') ?? '')
      return set === removeSet || (role.has('replica') && groups.includes(set))
    }
    roleList(node).items = roleList(node).items.filter(role => !leaves(role))
  }
}

function moveHosts(
  nodes: readonly YAMLMap[],
  { moves, publicHost }: NonNullable<ConfigEdit['moveHosts']>,
  proxies: readonly string[]
): void {
  for (const node of nodes) {
    const host = moves.get(String(node.get('host')))
    if (host === undefined) continue
    node.set('host', host)
    // A name may resolve to loopback on its own machine, and a public address may be behind NAT.
    if (isIP(host) === 0 || host === publicHost || node.has('listenHost'))
      node.set('listenHost', everyAddress(host, proxies))
  }
}

function moveDomain(document: Document, { url, origins }: NonNullable<ConfigEdit['domain']>): void {
  document.setIn(['entry', 'publicUrl'], url)
  document.setIn(['cluster', 'origins'], document.createNode(origins, { flow: true }))
  if (String(document.getIn(['files', 's3', 'url'])).includes(`//127.0.0.1:${storePorts.proxy}/`)) {
    document.setIn(['files', 's3', 'publicUrl'], `${url}/${bucket}`)
  }
  for (const role of rolesOf(document).filter(role => role.has('wsAddress'))) {
    const former = `//${new URL(String(role.get('wsAddress'))).hostname}:`
    role.set('wsAddress', publicAddresses(url, String(role.get('id'))).wsAddress)
    for (const field of ['mqttAddress', 'tcpAddress']) {
      const address = role.get(field)
      if (typeof address === 'string')
        role.set(field, address.replace(former, `//${new URL(url).hostname}:`))
    }
  }
}

/**
 * Assigns the proxy address to each gateway without a public address, since clients cannot reach
 * its ports.
 */
export function withPublicAddresses(text: string): string {
  const document = parseDocument(text)
  const publicUrl = String(document.getIn(['entry', 'publicUrl']))
  if (document.errors.length > 0 || !URL.canParse(publicUrl)) return text
  const gateways = rolesOf(document).filter(role => role.has('wsPort') && !role.has('wsAddress'))
  for (const role of gateways) {
    const { wsAddress, mqttAddress } = publicAddresses(publicUrl, String(role.get('id')))
    role.set('wsAddress', wsAddress)
    if (role.has('mqttPort') && !role.has('mqttAddress')) role.set('mqttAddress', mqttAddress)
  }
  return gateways.length === 0 ? text : document.toString({ lineWidth: 0 })
}

const mapsOf = (list: unknown): YAMLMap[] => (isSeq(list) ? list.items.filter(isMap) : [])

const rolesOf = (document: Document): YAMLMap[] =>
  mapsOf(document.get('nodes')).flatMap(node => mapsOf(node.get('roles')))
