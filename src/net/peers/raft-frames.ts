/*
 * Lets the Raft groups of a process share frames. In an idle process, nearly all packets are
 * heartbeats and their responses, which are a few bytes behind a header of forty. All groups beat
 * in the same turn, so one LINK_RAFT frame carries these small messages to a peer.
 */

import {
  type Frame,
  type Packet,
  type PayloadOf,
  packet,
  priorities,
  sharedRaftLimits
} from '@ringset/protocol/packets'
import type { WriteTurn } from '../packet-stream.ts'

type Item = PayloadOf<'LINK_RAFT'>['items'][number]

const urgent = { priority: priorities.urgent }

/** Whether a packet may overtake others, and has only fields that an item keeps. */
export function mayShareFrame(sent: Packet): sent is Packet<'RAFT'> {
  if (sent.kind !== 'RAFT' || sent.priority !== priorities.urgent || sent.sequence !== 0)
    return false
  const { data, isBlind } = sent.payload
  return isBlind === undefined && data.length <= sharedRaftLimits.dataBytes
}

/** Collects the Raft messages of one turn for one peer. */
export class RaftFrames {
  readonly #turn: WriteTurn
  readonly #send: (frame: Packet<'LINK_RAFT'>) => void
  #items: Item[] = []

  constructor(turn: WriteTurn, send: (frame: Packet<'LINK_RAFT'>) => void) {
    this.#turn = turn
    this.#send = send
  }

  add({ term, payload }: Packet<'RAFT'>, to: number, from: number): void {
    const count = this.#items.push({ to, from, term, data: payload.data })
    if (count === 1) this.#turn.beforeWrite(this.#flush)
    else if (count === sharedRaftLimits.items) this.#flush()
  }

  readonly #flush = (): void => {
    const items = this.#items
    this.#items = []
    if (items.length > 0) this.#send(packet('LINK_RAFT', { items }, urgent))
  }
}

/** The frame that an item stands for. It has the stamp of the shared frame. */
export function frameOf({ clusterTag, epoch }: Packet, { to, from, term, data }: Item): Frame {
  const header = { priority: priorities.urgent, clusterTag, epoch, term }
  return { packet: packet('RAFT', { data }, header), to, from, table: undefined }
}
