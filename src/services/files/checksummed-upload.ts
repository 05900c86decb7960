import { Readable } from 'node:stream'
import { crc32 } from 'node:zlib'
import type { S3Request } from '@ringset/net/http'

/** S3 requires at least 8 KiB in every chunk but the last. */
const chunkBytes = 64 * 1_024

const framed = (data: Buffer): Buffer =>
  Buffer.concat([Buffer.from(`${data.length.toString(16)}\r\n`), data, Buffer.from('\r\n')])
const framedBytes = (size: number): number => (size === 0 ? 0 : size.toString(16).length + size + 4)

function trailer(checksum: number): Buffer {
  const bytes = Buffer.alloc(4)
  bytes.writeUInt32BE(checksum)
  return Buffer.from(`0\r\nx-amz-checksum-crc32:${bytes.toString('base64')}\r\n\r\n`)
}

/**
 * An upload in the `aws-chunked` encoding, whose checksum follows the content. A bucket with Object
 * Lock needs a checksum, and that of a stream is not known when its headers are sent.
 */
export function checksummedUpload(content: Readable, sizeBytes: number): S3Request {
  async function* chunks(): AsyncGenerator<Buffer> {
    let checksum = 0
    let rest = Buffer.alloc(0)
    for await (const piece of content) {
      checksum = crc32(piece, checksum)
      for (rest = Buffer.concat([rest, piece]); rest.length >= chunkBytes;) {
        yield framed(rest.subarray(0, chunkBytes))
        rest = rest.subarray(chunkBytes)
      }
    }
    if (rest.length > 0) yield framed(rest)
    yield trailer(checksum)
  }
  const whole = Math.floor(sizeBytes / chunkBytes) * framedBytes(chunkBytes)
  const headers = {
    'content-length': `${whole + framedBytes(sizeBytes % chunkBytes) + trailer(0).length}`,
    'content-encoding': 'aws-chunked',
    'x-amz-content-sha256': 'STREAMING-UNSIGNED-PAYLOAD-TRAILER',
    'x-amz-decoded-content-length': `${sizeBytes}`,
    'x-amz-trailer': 'x-amz-checksum-crc32'
  }
  return { method: 'PUT', headers, body: Readable.from(chunks(), { objectMode: false }) }
}
