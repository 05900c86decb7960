/** The method `Check` of `grpc.health.v1.Health`. Clients take a missing `Watch` as healthy. */

import { createFileRegistry, fromJson } from '@bufbuild/protobuf'
import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt'
import { ServerApi } from '@ringset/net/proto/api'

export const healthPath = '/grpc.health.v1.Health/Check'

const statuses = { serving: 1, notServing: 2 } as const

const messageOf = (name: string, field: object) => ({
  name,
  field: [{ number: 1, label: 'LABEL_OPTIONAL', ...field }]
})
const scope = '.grpc.health.v1.HealthCheck'
const file = {
  name: 'grpc/health/v1/health.proto',
  package: 'grpc.health.v1',
  syntax: 'proto3',
  messageType: [
    messageOf('HealthCheckRequest', { name: 'service', jsonName: 'service', type: 'TYPE_STRING' }),
    {
      ...messageOf('HealthCheckResponse', {
        name: 'status',
        jsonName: 'status',
        type: 'TYPE_ENUM',
        typeName: `${scope}Response.ServingStatus`
      }),
      enumType: [
        {
          name: 'ServingStatus',
          value: ['UNKNOWN', 'SERVING', 'NOT_SERVING'].map((name, number) => ({ name, number }))
        }
      ]
    }
  ],
  service: [
    {
      name: 'Health',
      method: [{ name: 'Check', inputType: `${scope}Request`, outputType: `${scope}Response` }]
    }
  ]
}

/** Describes the service to tools that use reflection, such as grpcurl. */
export const healthService = createFileRegistry(
  fromJson(FileDescriptorSetSchema, { file: [file] })
).getService('grpc.health.v1.Health')!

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
