import { hostPort } from '@ringset/base'
import { parseJson } from '@ringset/base/input'
import { z } from 'zod'
import type { ClusterConfig } from './schema/schema.ts'
import { textOf } from './text-of.ts'
import { replaceFile } from './whole-file.ts'

const schema = z.object({
  /** `host:port` of the peer port at the last start. */
  address: z.string(),
  /** All nodes of the configuration at the last start, as `node@host:port`. */
  peers: z.array(z.string()),
  /** The address before the last move. */
  movedFrom: z.string().optional(),
  /** The nodes before that move, as `node@host:port`. They may belong to another cluster now. */
  formerPeers: z.array(z.string()).default([]),
  /**
   * The epoch at which the routing table first listed these roles at `address`: see `NodePlace`.
   */
  listed: z.object({ epoch: z.int().min(0), endpoints: z.array(z.string()) }).optional(),
  /** Set if the directory is a copy; says how that was detected. */
  copyReason: z.string().optional()
})

/**
 * Where the data of a node was last used. See "Copies of data directories" in
 * docs/operate/backup.md.
 */
export type PlacementRecord = z.infer<typeof schema>

export const peerName = (nodeId: string, address: string): string => `${nodeId}@${address}`

/** The record of a node that has never moved. */
export function configuredPlacement({ nodes }: ClusterConfig, nodeId: string): PlacementRecord {
  const { host, peerPort } = nodes.find(({ id }) => id === nodeId)!
  return {
    address: hostPort(host, peerPort),
    peers: nodes.map(node => peerName(node.id, hostPort(node.host, node.peerPort))),
    formerPeers: []
  }
}

/** Reads the placement record. Returns undefined if the file is missing or damaged. */
export function readPlacement(path: string): PlacementRecord | undefined {
  return schema.safeParse(parseJson(textOf(path))).data
}

/**
 * Writes the placement record. The write is skipped if nothing has changed, so that a node can
 * start on a full disk.
 */
export function writePlacement(path: string, record: PlacementRecord): void {
  const text = `${JSON.stringify(schema.parse(record), null, 2)}\n`
  if (textOf(path) !== text) replaceFile(path, text)
}
