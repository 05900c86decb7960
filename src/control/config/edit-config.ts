import { RingsetError } from '@ringset/base'
import { isMap, isSeq, parseDocument, type YAMLSeq } from 'yaml'
import { describeProblem } from './checked-yaml.ts'
import { checkConfigText } from './config.ts'
import type { ClusterConfigInput, NodeInput } from './schema/schema.ts'

type SetInput = ClusterConfigInput['sets'][number]

/**
 * Adds a set and its nodes to the text of a configuration. All other text, including comments, is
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

function edited(text: string, edit: (sets: YAMLSeq, nodes: YAMLSeq) => void): string {
  const document = parseDocument(text)
  const sets = document.get('sets')
  const nodes = document.get('nodes')
  if (!isSeq(sets) || !isSeq(nodes))
    throw new RingsetError('CONFIG_INVALID', 'the configuration has no sets')
  edit(sets, nodes)
  const result = document.toString({ lineWidth: 0 })
  const [problem] = checkConfigText(result).problems
  if (problem === undefined) return result
  throw new RingsetError('CONFIG_INVALID', describeProblem('the new configuration', problem))
}

function removeWhere(list: YAMLSeq, matches: (item: unknown) => boolean): void {
  list.items = list.items.filter(item => !matches(item))
}
