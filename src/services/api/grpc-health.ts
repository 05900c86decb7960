/** The method `Check` of `grpc.health.v1.Health`. Clients take a missing `Watch` as healthy. */

import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { ServerApi } from '@ringset/net/proto/api'

export const healthPath = '/grpc.health.v1.Health/Check'

const statuses = { serving: 1, notServing: 2 } as const

/** Returns the response, or undefined if the request names another service. Throws if malformed. */
export function checkHealth(request: Buffer, isServing: boolean): Buffer | undefined {
  let service = ''
  for (const reader = new BinaryReader(request); reader.pos < reader.len;) {
    const [field, type] = reader.tag()
    if (field === 1) service = reader.string()
    else reader.skip(type)
  }
  if (service !== '' && service !== ServerApi.typeName) return undefined
  const status = isServing ? statuses.serving : statuses.notServing
  return Buffer.from(new BinaryWriter().tag(1, WireType.Varint).int32(status).finish())
}
