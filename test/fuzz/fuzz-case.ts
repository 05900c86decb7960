import { setTimeout as pause } from 'node:timers/promises'
import type { ConnectionOptions } from 'node:tls'
import { HostileClient } from '../contract/hostile-client.ts'

/** The certificate that a client presents at a port with mutual TLS. */
export type Holder = 'admin' | 'backend' | 'node' | 'relay'

export interface TlsStart {
  readonly protocol?: string
  readonly holder?: Holder
}

/** Bytes are Latin-1 text, so that a saved file is readable. */
export type Action =
  | { readonly send: string }
  /** Sent on the raw socket, beneath TLS. */
  | { readonly sendRaw: string }
  | { readonly tls: TlsStart }
  /** Waits for any data, or until all data matches a pattern, but no longer than `waitMs`. */
  | { readonly waitMs: number; readonly until?: string }

export const endings = ['reset', 'close', 'half-close', 'stall'] as const

/**
 * The complete script of one connection. It has no port number and no secret, so any run can replay
 * it.
 */
export interface FuzzCase {
  /** The field of the configuration that opens the port. */
  readonly port: string
  readonly exchange: string
  /** The user for `placeholders.token`. */
  readonly uid: string
  /** Address of the client. */
  readonly from: string
  readonly actions: readonly Action[]
  /** The connection ends after this many bytes of TLS records, even during the handshake. */
  readonly tlsBytes?: number
  /** The client reads only while it waits for a pattern, so the buffers of the node fill. */
  readonly isDeaf?: boolean
  readonly ending: (typeof endings)[number]
}

/** What a case needs from the processes that it attacks. */
export interface Access {
  portOf(name: string): number
  tlsOptions(start: TlsStart, uid: string): ConnectionOptions
  /** Replaces the placeholders of secrets. */
  fill(text: string, uid: string): Promise<string>
}

export interface Performed {
  /** Still open after a stall or a half-close. */
  readonly client: HostileClient
  /** The first bytes from the node so far, as Latin-1 text. */
  received(): string
}

const keptCharacters = 65_536

/** Runs a case to completion. It does not reject for anything that the node does. */
export async function perform(fuzzCase: FuzzCase, access: Access): Promise<Performed> {
  const { actions, ending, isDeaf } = fuzzCase
  const texts = await filledTexts(fuzzCase, access)
  const client = new HostileClient(access.portOf(fuzzCase.port), fuzzCase.from)
  let received = ''
  let isCut = false
  let awaited: RegExp | undefined
  let wake = (): void => {}
  const next = (event?: Promise<unknown>) =>
    new Promise<unknown>(resolve => {
      wake = () => resolve(undefined)
      event?.then(resolve)
    })
  const listen = (): void => {
    client.socket.on('data', (bytes: Buffer) => {
      if (received.length < keptCharacters) received += bytes.toString('latin1')
      if (awaited?.test(received) !== false) wake()
    })
    if (isDeaf) client.socket.pause()
  }
  client.tlsBytesLeft = fuzzCase.tlsBytes ?? Number.POSITIVE_INFINITY
  client.onTlsCut = () => {
    isCut = true
    wake()
  }
  client.tcp.on('close', () => wake()).on('end', () => wake())
  const wait = async (waitMs: number, until?: string): Promise<void> => {
    awaited = until === undefined ? undefined : new RegExp(until, 's')
    if (awaited?.test(received) || client.tcp.readableEnded) return
    if (awaited) client.socket.resume()
    await next(pause(waitMs, undefined, { ref: false }))
    if (isDeaf) client.socket.pause()
  }
  await client.event('connect')
  if (!actions.some(action => 'tls' in action)) listen()
  for (const [i, action] of actions.entries()) {
    if (isCut || client.tcp.destroyed || client.socket.destroyed) break
    if ('tls' in action) {
      await next(client.startTls(access.tlsOptions(action.tls, fuzzCase.uid)))
      listen()
    } else if ('waitMs' in action) await wait(action.waitMs, action.until)
    else ('send' in action ? client.socket : client.tcp).write(texts[i]!, 'latin1')
  }
  if (ending === 'reset') client.reset()
  else if (ending === 'close') client.socket.destroy()
  else if (ending === 'half-close') (isCut ? client.tcp : client.socket).end()
  return { client, received: () => received }
}

/** The bytes of each action. A placeholder may be split over several of them. */
async function filledTexts({ actions, uid }: FuzzCase, access: Access): Promise<string[]> {
  const texts = actions.map(it => ('send' in it ? it.send : 'sendRaw' in it ? it.sendRaw : ''))
  const whole = await access.fill(texts.join(''), uid)
  let at = 0
  return texts.map(({ length }) => {
    at += length
    return whole.slice(at - length, at)
  })
}
