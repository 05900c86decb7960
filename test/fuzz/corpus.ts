import type { Prng } from '@ringset/base'
import type { Exchange, Exchanges, Facts, Message } from './exchange.ts'
import {
  controlExchanges,
  gatewayExchanges,
  grpcExchanges,
  mqttExchanges,
  peerExchanges,
  relayExchanges,
  relayLinkExchanges
} from './frame-exchanges.ts'
import { type Action, endings, type FuzzCase } from './fuzz-case.ts'
import { apiExchanges, entryExchanges, monitorExchanges } from './http-exchanges.ts'
import { Mutator } from './mutator.ts'

interface PortCorpus {
  /** `optional`: if the cluster has a certificate for clients. */
  readonly tls: 'always' | 'optional' | 'never'
  readonly exchanges: Exchanges
  /** The port reads the PROXY protocol from `loadBalancer`. */
  readonly hasProxyProtocol?: boolean
}

const gateway = { tls: 'optional', hasProxyProtocol: true } as const

/** The `wsPort` of a second gateway. It forwards each request of long polling to the first. */
export const forwardingPort = 'nodes[].roles[second transfer].wsPort'

/** The exchanges of each port, by the field of the configuration that opens it. */
export const corpus: Readonly<Record<string, PortCorpus>> = {
  'nodes[].peerPort': { tls: 'always', exchanges: peerExchanges },
  'nodes[].controlPort': { tls: 'always', exchanges: controlExchanges },
  'nodes[].monitorPort': { tls: 'never', exchanges: monitorExchanges },
  'nodes[].roles[transfer].tcpPort': { ...gateway, exchanges: gatewayExchanges.tcp },
  'nodes[].roles[transfer].wsPort': { ...gateway, exchanges: gatewayExchanges.ws },
  [forwardingPort]: { ...gateway, exchanges: gatewayExchanges.forwarded },
  'nodes[].roles[transfer].mqttPort': { ...gateway, exchanges: mqttExchanges },
  'nodes[].roles[transfer].relayPort': { tls: 'always', exchanges: relayLinkExchanges },
  'nodes[].roles[api].httpPort': { tls: 'optional', exchanges: apiExchanges },
  'nodes[].roles[api].grpcPort': { tls: 'optional', exchanges: grpcExchanges },
  'nodes[].roles[entry].httpPort': { tls: 'optional', exchanges: entryExchanges },
  'cluster.relays[].tcpPort': { tls: 'optional', exchanges: relayExchanges.tcp },
  'cluster.relays[].wsPort': { tls: 'optional', exchanges: relayExchanges.ws },
  'cluster.relays[].linkPort': { tls: 'always', exchanges: relayLinkExchanges },
  'cluster.relays[].monitorPort': { tls: 'never', exchanges: monitorExchanges }
}

/** The uid prefix reserved for bystanders. */
export const bystanderPrefix = 'a_'
export const loadBalancer = '127.0.0.9'
const proxyHeaders = [
  'PROXY TCP4 192.0.2.1 127.0.0.1 1 2\r\n',
  'PROXY TCP6 2001:db8::1 ::1 1 2\r\n',
  '\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x0c\xc0\0\x02\x01\x7f\0\0\x01\0\x01\0\x02'
]
/** A record with a ClientHello that offers TLS 1.3, but no key. */
const clientHello = Buffer.from(
  `160301003801000034 0303${'00'.repeat(32)}00 00021301 0100 0009002b00050403040303`.replaceAll(
    ' ',
    ''
  ),
  'hex'
)
const answerMs = 40
const signInMs = 500

export interface CorpusContext {
  readonly facts: Facts
  readonly isEncrypted: boolean
  /** The clients connect to the nginx of `deploy init`, and not to the ports of the node. */
  readonly isProxied: boolean
}

interface Entry {
  readonly port: string
  readonly name: string
  readonly exchange: Exchange
}

const entries: readonly Entry[] = Object.entries(corpus).flatMap(([port, { exchanges }]) =>
  Object.entries(exchanges).map(([name, exchange]) => ({ port, name, exchange }))
)

/**
 * The ports that the generated nginx proxies to, and what replaces the first `/` of their paths.
 */
export const proxiedPorts: Readonly<Record<string, string>> = {
  'nodes[].roles[entry].httpPort': '/',
  'nodes[].roles[api].httpPort': '/api/',
  'nodes[].roles[transfer].wsPort': '/gateway/s1-t1',
  'nodes[].roles[transfer].mqttPort': '/'
}

const proxiedEntries: readonly Entry[] = entries
  .filter(({ port }) => port in proxiedPorts)
  .map(({ port, name, exchange }) => {
    const moved = (message: Message): Message =>
      message instanceof RegExp
        ? message
        : Buffer.from(latin1(message).replace(/(?<=^[A-Z]+ )\//, proxiedPorts[port]!), 'latin1')
    return {
      port,
      name,
      exchange: { ...exchange, messages: scene => exchange.messages(scene).map(moved) }
    }
  })

const entriesOf = ({ isProxied }: CorpusContext) => (isProxied ? proxiedEntries : entries)

const latin1 = (bytes: Buffer): string => bytes.toString('latin1')

function handshakeOf({ port, exchange }: Entry, { isEncrypted }: CorpusContext): Action[] {
  const { tls } = corpus[port]!
  const isUsed = tls === 'always' || (tls === 'optional' && isEncrypted)
  return isUsed ? [{ tls: exchange.tls ?? {} }] : []
}

/** Every exchange that expects a response, unmutated, each with its own user and address. */
export function bystanderCases(
  random: Prng,
  context: CorpusContext,
  waitMs: number
): [FuzzCase, RegExp][] {
  const mutator = new Mutator(random, 0)
  const answered = entriesOf(context).filter(({ exchange }) => exchange.answer)
  return answered.map((entry, index) => {
    const { answer, messages } = entry.exchange
    const uid = bystanderPrefix + index.toString(36)
    const sends = messages({ ...context.facts, mutator, uid }).map(message =>
      message instanceof RegExp ? { waitMs, until: message.source } : { send: latin1(message) }
    )
    const actions = [...handshakeOf(entry, context), ...sends]
    const { port, name: exchange } = entry
    return [{ port, exchange, uid, from: '127.0.0.1', actions, ending: 'stall' }, answer!]
  })
}

/** A mutated exchange at any port, with any timing and ending. */
export function randomCase(random: Prng, context: CorpusContext): FuzzCase {
  const mutator = new Mutator(random, [0, 0.02, 0.05, 0.1, 0.2][random.below(5)]!)
  const entries = entriesOf(context)
  const entry = mutator.pick(entries)
  const { port, name: exchange } = entry
  // Some routes revoke their user's sign-ins, and each user and address has rate limits.
  const uid = `a${(36 + mutator.below(35 * 36)).toString(36)}`
  const scene = { ...context.facts, mutator, uid }
  const messages = [...entry.exchange.messages(scene)]
  if (mutator.mutates()) {
    const other = mutator.pick(
      mutator.or(
        entries.filter(it => it.port === port),
        [entries]
      )
    )
    messages.splice(mutator.below(messages.length + 1), 0, ...other.exchange.messages(scene))
  }
  if (mutator.mutates(0.5)) {
    const at = mutator.below(messages.length)
    messages[at] = flood(mutator, messages[at]!)
  }
  const handshake = mutator.chance(0.05) ? [] : handshakeOf(entry, context)
  if (handshake.length === 0 && mutator.mutates(0.3))
    messages.unshift(mutator.bytes(clientHello, 9))
  const actions = [...handshake, ...timed(mutator, messages)]
  if (handshake.length > 0 && mutator.mutates(0.5)) {
    actions.splice(1 + mutator.below(actions.length), 0, { sendRaw: latin1(mutator.noise(30)) })
  }
  // 127.0.0.1 counts as a proxy, and is not rate-limited.
  let from = mutator.chance(0.3)
    ? '127.0.0.1'
    : `127.1.${mutator.below(4)}.${1 + mutator.below(250)}`
  if (corpus[port]!.hasProxyProtocol && mutator.chance(0.15)) {
    from = loadBalancer
    const header = Buffer.from(mutator.pick(proxyHeaders), 'latin1')
    actions.unshift({ sendRaw: latin1(mutator.bytes(header, 3)) })
  }
  return {
    ...{ port, exchange, uid, from, actions },
    ...(handshake.length > 0 && mutator.chance(0.1) && { tlsBytes: mutator.below(2_500) }),
    ...(mutator.chance(0.1) && { isDeaf: true }),
    ending: mutator.chance(0.3) ? 'reset' : mutator.pick(endings)
  }
}

function flood(mutator: Mutator, message: Message): Message {
  if (message instanceof RegExp) return message
  const copies = Math.min(mutator.pick([2, 20, 500]), Math.ceil(2 ** 17 / message.length))
  return Buffer.concat(Array(copies).fill(message))
}

/** Pipelines or fragments the messages, and may stop at any byte. */
function timed(mutator: Mutator, given: readonly Message[]): Action[] {
  let messages = given.flatMap((it): Message[] => {
    if (it instanceof RegExp) return mutator.chance(0.9) ? [it] : []
    return [mutator.bytes(it, 0.5)]
  })
  const pipelined = mutator.pick([0, 0.5, 1])
  const last = mutator.below(messages.length)
  const cut = messages[last]
  if (cut instanceof Buffer && mutator.chance(0.25)) {
    messages = [...messages.slice(0, last), cut.subarray(0, mutator.below(cut.length + 1))]
  }
  const actions: Action[] = []
  let pending = ''
  for (const [index, bytes] of messages.entries()) {
    const isLast = index === messages.length - 1
    if (bytes instanceof RegExp) {
      actions.push({ waitMs: signInMs, until: bytes.source })
      continue
    }
    pending += latin1(bytes)
    if (messages[index + 1] instanceof Buffer && mutator.chance(pipelined)) continue
    while (pending.length > 1 && mutator.chance(0.2)) {
      const at = 1 + mutator.below(pending.length - 1)
      actions.push({ send: pending.slice(0, at) }, { waitMs: 1 })
      pending = pending.slice(at)
    }
    actions.push({ send: pending })
    pending = ''
    if (!isLast || mutator.chance(0.5)) actions.push({ waitMs: mutator.pick([1, answerMs]) })
  }
  return actions
}
