import { RingsetError } from '@ringset/base'
import {
  ByteReader,
  ByteWriter,
  type Codec,
  type Field,
  list,
  struct,
  u8
} from '@ringset/base/encoding'
import type { Membership, ReplicaId } from './types.ts'

export const replicaId: Field<ReplicaId> = {
  ...u8(),
  read: reader => {
    const id = reader.u8()
    if (id === 0) throw badRaftBytes('replica 0')
    return id
  }
}

const ids = list(replicaId, 255)
const fields = struct({ voters: ids, outgoing: ids, learners: ids })

/**
 * The layout of a membership. Reading throws BAD_PACKET if it has no voters, or lists a replica
 * twice.
 */
export const membershipField: Field<Membership> = {
  ...(fields as Codec<unknown> as Field<Membership>),
  read: reader => {
    const membership = fields.read(reader)
    const { voters, outgoing, learners } = membership
    if (voters.length === 0) throw badRaftBytes('the membership has no voters')
    for (const group of [[...voters, ...learners], outgoing]) {
      if (new Set(group).size < group.length) throw badRaftBytes('a replica is listed twice')
    }
    return membership
  }
}

/** Encodes the data of a `config` entry, into a newly allocated buffer. */
export function encodeMembership(membership: Membership): Buffer {
  const writer = new ByteWriter(32)
  membershipField.write(writer, membership)
  return writer.finish()
}

/** Decodes the data of a `config` entry. @throws BAD_PACKET if the data is malformed. */
export function decodeMembership(input: Buffer): Membership {
  const reader = new ByteReader(input)
  const membership = membershipField.read(reader)
  reader.end()
  return membership
}

export function badRaftBytes(
  text: string,
  facts: Readonly<Record<string, number>> = {}
): RingsetError {
  return new RingsetError('BAD_PACKET', text, facts)
}
