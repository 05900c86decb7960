import { isDeepStrictEqual } from 'node:util'
import { RingsetError } from '@ringset/core/base/errors.ts'
import { isMap, isSeq, parseDocument, type YAMLSeq } from 'yaml'
import { describeProblem } from './checked-yaml.ts'
import { checkConfigText } from './config.ts'
import type { ClusterConfig, ClusterConfigInput, NodeInput } from './schema/schema.ts'

type SetInput = ClusterConfigInput['sets'][number]

/**
 * Adds a set and its nodes to the text of a configuration. All other text, with comments, is
 * unchanged. Throws CONFIG_INVALID.
 */
export function withSet(text: string, set: SetInput, nodes: readonly NodeInput[]): string {
  return edited(text, (sets, all) => {
    sets.add(set)
    for (const node of nodes) all.add(node)
  })
}

/**
 * Removes a set, its roles, and the nodes that had no other roles from the text of a configuration.
 * Returns the same text when there is no such set. Throws CONFIG_INVALID.
 */
export function withoutSet(text: string, setId: string): string {
  const { config } = checkConfigText(text)
  if (config?.sets.every(({ id }) => id !== setId)) return text
  return edited(text, (sets, nodes) => {
    removeWhere(sets, item => isMap(item) && item.get('id') === setId)
    removeWhere(nodes, node => {
      const roles = isMap(node) ? node.get('roles') : undefined
      if (!isSeq(roles)) return false
      removeWhere(roles, role => isMap(role) && role.get('set') === setId)
      return roles.items.length === 0
    })
  })
}

/** Adds a node to the text of a configuration. Throws CONFIG_INVALID. */
export function withNode(text: string, node: NodeInput): string {
  return edited(text, (_, nodes) => nodes.add(node))
}

/** Removes a node from the text of a configuration. Throws CONFIG_INVALID. */
export function withoutNode(text: string, id: string): string {
  return edited(text, (_, nodes) => removeWhere(nodes, one => isMap(one) && one.get('id') === id))
}

/**
 * Adds the nodes of `model` that a configuration lacks, and moves their roles there from its
 * arbiters. It moves only entry points and API servers, which have no data. Returns the same text
 * if the configuration is that of another cluster, or cannot take these nodes.
 */
export function withWebNodes(text: string, model: ClusterConfig): string {
  const { config } = checkConfigText(text)
  if (config?.cluster.name !== model.cluster.name) return text
  const ofArbiters = config.nodes
    .filter(({ host }) => host === model.nodes[0]!.host)
    .flatMap(({ roles }) => (roles.some(({ role }) => role === 'arbiter') ? roles : []))
    .filter(role => 'httpPort' in role)
  const added = model.nodes.flatMap(({ id, peerPort, controlPort, monitorPort, roles }) => {
    const moved = ofArbiters.filter(role => roles.some(same => isDeepStrictEqual(role, same)))
    const isMissing = moved.length > 0 && config.nodes.every(node => node.id !== id)
    return isMissing ? [{ node: { id, peerPort, controlPort, monitorPort }, moved }] : []
  })
  if (added.length === 0) return text
  try {
    return edited(text, (_, nodes) => {
      const lists = nodes.items.map(node => (isMap(node) ? node.get('roles') : [])).filter(isSeq)
      for (const { node, moved } of added) {
        const isMoved = (role: unknown) =>
          moved.some(({ id }) => isMap(role) && role.get('id') === id)
        nodes.add({ ...node, roles: lists.flatMap(list => list.items.filter(isMoved)) })
        for (const list of lists) removeWhere(list, isMoved)
      }
    })
  } catch (error) {
    if (error instanceof RingsetError) return text
    throw error
  }
}

function edited(text: string, edit: (sets: YAMLSeq, nodes: YAMLSeq) => void): string {
  const document = parseDocument(text)
  const sets = document.get('sets')
  const nodes = document.get('nodes')
  if (!isSeq(sets) || !isSeq(nodes)) throw new RingsetError('CONFIG_INVALID', 'it has no sets')
  edit(sets, nodes)
  const result = document.toString({ lineWidth: 0 })
  const [problem] = checkConfigText(result).problems
  if (problem === undefined) return result
  throw new RingsetError('CONFIG_INVALID', describeProblem('the new configuration', problem))
}

function removeWhere(list: YAMLSeq, matches: (item: unknown) => boolean): void {
  list.items = list.items.filter(item => !matches(item))
}
