import { type DescFile, toBinary } from '@bufbuild/protobuf'
import { nestedTypes } from '@bufbuild/protobuf/reflect'
import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt'
import { status } from '@grpc/grpc-js'
import { ServerApi } from '@ringset/net/proto/api'
import { healthService } from './grpc-health.ts'

// The gRPC Server Reflection Protocol: https://grpc.io/docs/guides/reflection/

/** Both protocol versions use the same messages. */
export const reflectionPaths = ['v1', 'v1alpha'].map(
  version => `/grpc.reflection.${version}.ServerReflection/ServerReflectionInfo`
)

/** Field numbers of `ServerReflectionRequest` and `ServerReflectionResponse`. */
const asks = { fileByName: 3, fileOfSymbol: 4, services: 7 }
const answers = { request: 2, files: 4, services: 6, error: 7 }

const withImports = (file: DescFile): DescFile[] => [
  file,
  ...file.dependencies.flatMap(withImports)
]
const services = [ServerApi, healthService]
const files = services.flatMap(({ file }) => withImports(file))

function defines(file: DescFile, symbol: string): boolean {
  return [...nestedTypes(file)].some(({ typeName }) => `${symbol}.`.startsWith(`${typeName}.`))
}

function field(number: number, ...content: readonly Uint8Array[]): Uint8Array {
  return new BinaryWriter()
    .tag(number, WireType.LengthDelimited)
    .bytes(Buffer.concat(content))
    .finish()
}

function failure(code: status, text: string): Uint8Array {
  const first = new BinaryWriter().tag(1, WireType.Varint).int32(code).finish()
  return field(answers.error, first, field(2, Buffer.from(text)))
}

function descriptorsOf(file: DescFile | undefined): Uint8Array {
  if (file === undefined) return failure(status.NOT_FOUND, 'no such file or symbol')
  const encoded = withImports(file).map(({ proto }) => toBinary(FileDescriptorProtoSchema, proto))
  return field(answers.files, ...encoded.map(bytes => field(1, bytes)))
}

function answerTo(reader: BinaryReader): Uint8Array {
  while (reader.pos < reader.len) {
    const [number] = reader.tag()
    const name = reader.string()
    if (number === asks.fileByName)
      return descriptorsOf(files.find(file => file.proto.name === name))
    if (number === asks.fileOfSymbol) return descriptorsOf(files.find(file => defines(file, name)))
    if (number === asks.services) {
      const names = services.map(({ typeName }) => field(1, field(1, Buffer.from(typeName))))
      return field(answers.services, ...names)
    }
  }
  return failure(status.NOT_FOUND, 'only services, files and symbols can be requested')
}

/** Answers one request. Throws for malformed bytes. */
export function reflect(request: Buffer): Buffer {
  return Buffer.concat([field(answers.request, request), answerTo(new BinaryReader(request))])
}
