import { collection } from '@ringset/protocol/records'
import { z } from 'zod'

const keyPair = z.object({ publicKey: z.string(), privateKey: z.string() })

export type KeyPair = z.output<typeof keyPair>

const holder = z.object({ uid: z.string(), atMs: z.number().default(0) })

const claim = z.object({ address: z.string(), atMs: z.number() })

/** The collections that only senders use. Those that leaders also read are in `pushRecords`. */
export const senderRecords = {
  /** The user who has subscribed with an address most recently. */
  holder: collection({
    name: 'push-address',
    schema: holder,
    holds: 'secrets',
    grantsAccess: false,
    erasure: 'service',
    export: 'operational'
  }),
  /** Pending claims by device, for addresses not yet removed from their previous user. */
  claim: collection({
    name: 'push-claim',
    schema: claim,
    holds: 'content',
    grantsAccess: false,
    hasTasks: true,
    erasure: 'owner',
    export: 'secret'
  }),
  /** The key pair with which the cluster signs its requests (RFC 8292). */
  keys: collection({
    name: 'push-keys',
    schema: keyPair,
    holds: 'internal',
    grantsAccess: false,
    erasure: 'kept',
    export: 'operational'
  }),
  /** A copy of the key pair in each set. */
  keyCopies: collection({
    name: 'local-push-keys',
    schema: keyPair,
    holds: 'internal',
    grantsAccess: false,
    erasure: 'kept',
    export: 'operational'
  })
}
