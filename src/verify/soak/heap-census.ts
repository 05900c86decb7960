/*
 * Attributes the memory in a heap snapshot to the fields that retain it. The total heap size varies
 * by more than a small leak adds in an hour, but the one map or list that leaks grows steadily.
 */

/** The parts of V8's snapshot format that the census reads. */
export interface HeapSnapshot {
  readonly snapshot: {
    readonly meta: {
      readonly node_fields: readonly string[]
      readonly node_types: readonly [readonly string[]]
      readonly edge_fields: readonly string[]
      readonly edge_types: readonly [readonly string[]]
    }
  }
  readonly nodes: readonly number[]
  readonly edges: readonly number[]
  readonly strings: readonly string[]
}

export interface HeapCensus {
  /**
   * The bytes held by each retainer. A retainer is named by the last two class fields or variables
   * on the shortest path from the root, such as `Transfer.#rooms > Rooms.#byName`.
   */
  readonly holders: ReadonlyMap<string, number>
  readonly timers: number
  readonly listeners: number
}

/** The entries of these classes, and of V8's own objects, belong to the field that holds them. */
const containers =
  /^(Object|Array|(Safe|Weak)*(Map|Set)|Buffer|\w+Array|ArrayBuffer|Promise|_?LRUCache|Queue|SmallMap)$|^\{| \/ /
/** Compiled code and hidden classes, which grow for as long as V8 optimizes. */
const codeTypes: ReadonlySet<string> = new Set(['code', 'object shape'])
/**
 * The retainer of what Node's HTTP/2 library has allocated. No field refers to this memory, so it
 * would otherwise count towards the root.
 */
const http2Holder = { field: 'nghttp2', path: 'nghttp2' }

/** The bundler tells equal names from different modules apart by a suffix, as in `parts$1`. */
const sourceName = (name: string): string => name.replace(/\$\d+$/, '')

/** Reads the flat arrays of a snapshot as a graph, whose nodes are numbers from 0, the root. */
class HeapGraph {
  readonly count: number
  readonly #heap: HeapSnapshot
  readonly #firstEdges: Uint32Array

  constructor(heap: HeapSnapshot) {
    this.#heap = heap
    this.count = heap.nodes.length / heap.snapshot.meta.node_fields.length
    this.#firstEdges = new Uint32Array(this.count + 1)
    for (let node = 0; node < this.count; node++) {
      this.#firstEdges[node + 1] = this.#firstEdges[node]! + this.field(node, 'edge_count')
    }
  }

  field(node: number, name: string): number {
    const fields = this.#heap.snapshot.meta.node_fields
    return this.#heap.nodes[node * fields.length + fields.indexOf(name)]!
  }

  typeOf(node: number): string {
    return this.#heap.snapshot.meta.node_types[0][this.field(node, 'type')]!
  }

  nameOf(node: number): string {
    return this.#heap.strings[this.field(node, 'name')]!
  }

  /** The class of an object; empty for a string, a function or V8's own data. */
  classOf(node: number): string {
    return this.typeOf(node) === 'object' ? sourceName(this.nameOf(node)) : ''
  }

  /** The strong references of a node. Only those of properties and variables have a name. */
  *edgesOf(node: number): Generator<{ type: string; name: string; to: number }> {
    const { edges, strings, snapshot } = this.#heap
    const { edge_fields, edge_types, node_fields } = snapshot.meta
    for (let edge = this.#firstEdges[node]!; edge < this.#firstEdges[node + 1]!; edge++) {
      const at = edge * edge_fields.length
      const type = edge_types[0][edges[at]!]!
      const name = type === 'property' || type === 'context' ? strings[edges[at + 1]!]! : ''
      if (type !== 'weak') yield { type, name, to: edges[at + 2]! / node_fields.length }
    }
  }
}

/** Counts everything that is reachable in a snapshot, except compiled code. */
export function takeCensus(heap: HeapSnapshot): HeapCensus {
  const graph = new HeapGraph(heap)
  const census = { holders: new Map<string, number>(), timers: 0, listeners: 0 }
  const holderOf = new Array<{ field: string; path: string } | undefined>(graph.count)
  holderOf[0] = { field: '(root)', path: '(root)' }
  const queue = [0]
  for (const node of queue) {
    const holder = graph.nameOf(node) === 'Node / nghttp2_memory' ? http2Holder : holderOf[node]!
    const className = graph.classOf(node)
    const sizeBytes = graph.field(node, 'self_size')
    census.holders.set(holder.path, (census.holders.get(holder.path) ?? 0) + sizeBytes)
    if (className === 'Timeout') census.timers++
    if (className === 'Listener') census.listeners++
    const hasFields = className !== '' && !containers.test(className)
    for (const { type, name, to } of graph.edgesOf(node)) {
      if (name === '_events') census.listeners += listenersIn(graph, to)
      if (holderOf[to] !== undefined || codeTypes.has(graph.typeOf(to))) continue
      const field =
        type === 'context' ? sourceName(name) : hasFields && name && `${className}.${name}`
      holderOf[to] = field ? { field, path: `${holder.field} > ${field}` } : holder
      queue.push(to)
    }
  }
  return census
}

/** Counts an `EventEmitter`'s listeners. Each event has one function or an array of them. */
function listenersIn(graph: HeapGraph, events: number): number {
  let count = 0
  for (const { to } of graph.edgesOf(events)) {
    if (graph.typeOf(to) === 'closure') count++
    else if (graph.classOf(to) === 'Array')
      count += [...graph.edgesOf(to)].filter(({ type }) => type === 'element').length
  }
  return count
}
