import { counted, isLoopback, shellWord } from '@ringset/base'
import { missingFileStore } from '../rules/file-rules.ts'
import { hasSites } from '../rules/zone-rules.ts'
import { type ClusterConfig, setOfRole } from '../schema/schema.ts'
import { broken, type Judgement, kept, lacking } from './judgement.ts'

/* Determines which failures the messages and attachments survive. */

export interface Machine {
  readonly host: string
  /** The machine's site. Undefined in a deployment without sites. */
  readonly site?: string | undefined
}

/** A Raft group. */
export interface RaftGroup {
  /** The name of the group in messages: `set s1`, or `the arbiter group`. */
  readonly name: string
  readonly voters: readonly { readonly host: string; readonly isDown?: boolean }[]
}

export interface MessageFacts {
  readonly machines: readonly Machine[]
  readonly groups: readonly RaftGroup[]
}

/** The status reported by a SeaweedFS machine. */
export interface StoreMember {
  readonly host: string
  /** The parts of SeaweedFS (`master`, `volume`, `filer`) that do not respond. */
  readonly downParts: readonly string[]
  /** The ids of the volumes on the machine. */
  readonly volumes: readonly number[]
}

export interface FileFacts {
  readonly machines: readonly Machine[]
  readonly store:
    | { readonly kind: 'off' | 'data-folder' }
    | { readonly kind: 'missing'; readonly reason: string }
    | { readonly kind: 'external'; readonly place: string }
    | { readonly kind: 'bundled'; readonly members: readonly StoreMember[] }
}

/**
 * The largest failure that the data survives. Both guarantees use these values as their strengths.
 */
const survives = { nothing: 0, machine: 1, site: 2 }

export const groupName = (setId: string | undefined): string =>
  setId === undefined ? 'the arbiter group' : `set ${setId}`

export function machinesOf(config: ClusterConfig): Machine[] {
  const zones = new Map(config.nodes.map(({ host, zone }) => [host, zone]))
  const isSpread = hasSites(config)
  return [...zones].map(([host, zone]) => ({ host, site: isSpread ? zone : undefined }))
}

/** The Raft groups, assuming that every configured replica is a voter. */
export function groupsOf({ nodes, sets }: ClusterConfig): RaftGroup[] {
  return [...sets.map(({ id }) => id), undefined].map(setId => ({
    name: groupName(setId),
    voters: nodes.filter(({ roles }) =>
      roles.some(role => 'replica' in role && setOfRole(role) === setId)
    )
  }))
}

/** @param storeHosts the SeaweedFS machines, which are assumed to be healthy. */
export function filesOf(
  config: ClusterConfig,
  machines: readonly Machine[],
  storeHosts?: readonly string[]
): FileFacts {
  const { enabled, folder, s3 } = config.files
  const reason = missingFileStore(config)
  if (reason !== undefined)
    return { machines, store: enabled ? { kind: 'missing', reason } : { kind: 'off' } }
  // The nodes reach SeaweedFS through the proxy of their own machine.
  const isLocal = s3.url !== undefined && isLoopback(new URL(s3.url).hostname)
  if (storeHosts !== undefined && isLocal) {
    const members = storeHosts.map(host => ({ host, downParts: [], volumes: [] }))
    return { machines, store: { kind: 'bundled', members } }
  }
  const place = s3.url === undefined ? folder : new URL(s3.url).host
  return { machines, store: place ? { kind: 'external', place } : { kind: 'data-folder' } }
}

/**
 * The data centre label of each SeaweedFS machine. SeaweedFS stores a file's two copies in
 * different data centres.
 */
export function storeDataCentres(machines: readonly Machine[], hosts: readonly string[]): string[] {
  const sites = hosts.map(host => siteOf(machines, host))
  return new Set(sites).size > 1 ? sites : [...hosts]
}

const siteOf = (machines: readonly Machine[], name: string): string =>
  machines.find(({ host }) => host === name)?.site ?? name

const sitesIn = (machines: readonly Machine[]): number =>
  new Set(machines.flatMap(({ site }) => site ?? [])).size

/**
 * The largest failure that these machines can survive. A majority needs three independent failure
 * domains.
 */
function possibleOn(machines: readonly Machine[]): number {
  if (sitesIn(machines) >= 3) return survives.site
  return machines.length >= 3 ? survives.machine : survives.nothing
}

/** @param subject a plural noun for the data that survives, used in the message. */
function survival(subject: string, machines: readonly Machine[]): Judgement {
  const strength = possibleOn(machines)
  if (strength === survives.site)
    return kept(`${subject} survive the loss of any one site`, strength)
  if (strength === survives.nothing) {
    return kept(
      `${subject} do not survive the loss of a machine; that requires three machines`,
      strength
    )
  }
  const limit = sitesIn(machines) === 2 ? ', but not that of a site; that requires three sites' : ''
  return kept(`${subject} survive the loss of any one machine${limit}`, strength)
}

/** Lost machines must be replaced together, because a change needs all other machines. */
export function replaceAdvice(hosts: readonly string[]): string {
  const successors = hosts.map((_, i) => (hosts.length === 1 ? 'NEW' : `NEW${i + 1}`))
  const subject = hosts.length === 1 ? 'the machine is' : 'the machines are'
  return `if ${subject} lost, run \`ringset deploy machine replace ${shellWord(hosts.join())} ${shellWord(successors.join())}\``
}

/** The remedy for machines that are down. */
export const startOrReplace = (hosts: readonly string[]): string =>
  `start the nodes on ${hosts.join(', ')}; ${replaceAdvice(hosts)}`

const spreadRemedy = 'run `ringset deploy machine rebalance`; see docs/guarantees.md#deployments'

/** Each Raft group must keep its quorum through any failure that the topology could tolerate. */
export function judgeMessages({ machines, groups }: MessageFacts): Judgement[] {
  const possible = possibleOn(machines)
  const losses = [
    { strength: survives.nothing, placeOf: (host: string) => host },
    { strength: survives.machine, placeOf: (host: string) => siteOf(machines, host) }
  ]
  for (const { strength, placeOf } of losses.filter(loss => loss.strength < possible)) {
    const weak = groups.flatMap(({ name, voters }) => {
      const places = voters.flatMap(({ host, isDown }) => (isDown ? [] : placeOf(host)))
      const place = places.find(
        lost => 2 * places.filter(other => other !== lost).length <= voters.length
      )
      const down = voters.flatMap(({ host, isDown }) => (isDown ? host : []))
      return place === undefined && places.length > 0 ? [] : [{ name, place, down }]
    })
    const [first] = weak
    if (first === undefined) continue
    const others = weak.length > 1 ? `, and ${counted(weak.length - 1, 'other group')} too` : ''
    const down = [...new Set(weak.flatMap(group => group.down))]
    const cause =
      down.length === 0 ? '' : `while ${down.join(', ')} ${down.length === 1 ? 'is' : 'are'} down, `
    const text = `${cause}messages do not survive the loss of ${first.place ?? 'a machine'}: ${first.name} would have no majority${others}`
    const repair = startOrReplace(down)
    return [broken(text, down.length === 0 ? spreadRemedy : repair, strength)]
  }
  return [survival('messages', machines)]
}

export function judgeFiles({ machines, store }: FileFacts): Judgement[] {
  switch (store.kind) {
    case 'off':
      return [kept('uploads are disabled, so there are no files')]
    case 'missing':
      return [lacking(store.reason, 'see docs/operate/files.md', -1)]
    case 'external':
      return [kept(`files are as durable as their store at ${store.place}`)]
    case 'data-folder':
      return possibleOn(machines) === survives.nothing
        ? [survival('files', machines)]
        : [
            broken(
              'files are on one machine only',
              'run `ringset deploy files move`',
              survives.nothing
            )
          ]
    case 'bundled':
      return judgeBundledStore(machines, store.members)
  }
}

function judgeBundledStore(
  machines: readonly Machine[],
  members: readonly StoreMember[]
): Judgement[] {
  const hosts = members.map(({ host }) => host)
  const downHosts = members.flatMap(({ host, downParts }) => (downParts.length > 0 ? host : []))
  const faults = members
    .filter(({ downParts }) => downParts.length > 0)
    .map(({ host, downParts }) =>
      broken(
        `files do not survive another failure: SeaweedFS on ${host} is not responding (${downParts.join(', ')})`,
        `run \`ringset deploy install\` to start it, and check \`journalctl -t ringset-store\` there; ${replaceAdvice(downHosts)}`,
        survives.nothing
      )
    )
  if (faults.length > 0) return faults
  const centres = storeDataCentres(machines, hosts)
  const places = new Map<number, Set<string>>()
  for (const [i, { volumes }] of members.entries()) {
    for (const id of volumes) places.set(id, (places.get(id) ?? new Set()).add(centres[i]!))
  }
  const single = [...places.values()].filter(({ size }) => size < 2).length
  if (single > 0) {
    const text = `files do not survive a failure: SeaweedFS has only one copy of ${counted(single, 'volume')}`
    return [broken(text, 'run `ringset deploy install` to replicate them', survives.nothing)]
  }
  const sites = hosts.map(host => siteOf(machines, host))
  const shared = sites.find((site, i) => sites.indexOf(site) < i)
  if (shared === undefined || possibleOn(machines) < survives.site)
    return [survival('files', machines)]
  const text = `files do not survive the loss of ${shared}, which hosts a majority of the SeaweedFS machines`
  return [broken(text, spreadRemedy, survives.machine)]
}
