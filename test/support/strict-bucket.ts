import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type IncomingMessage } from 'node:http'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { crc32 } from 'node:zlib'
import { onTestFinished } from 'vitest'

export interface BucketRules {
  /** Whether the host names the bucket, so that the whole path is the key. */
  readonly isVirtualHosted: boolean
  readonly hasObjectLock?: boolean
  readonly deniesListing?: boolean
}

type Answer = [status: number, body: string | Buffer, headers?: Record<string, string>]

const refusal = (status: number, code: string, message: string): Answer => [
  status,
  `<Error><Code>${code}</Code><Message>${message}</Message></Error>`
]

/**
 * The bucket `chat`, which refuses what the Amazon S3 User Guide says that S3 refuses: see
 * "Uploading objects to an Object Lock enabled bucket", "Checking object integrity" and "Virtual
 * hosting of buckets". It checks no signatures; the tests with SeaweedFS do.
 */
export async function strictBucket(rules: BucketRules) {
  const objects = new Map<string, Buffer>()

  function put({ headers }: IncomingMessage, key: string, sent: Buffer): Answer {
    const source = headers['x-amz-copy-source'] as string | undefined
    if (source !== undefined && !source.startsWith('/chat/'))
      return refusal(404, 'NoSuchBucket', 'The specified bucket does not exist')
    const isChunked = headers['content-encoding'] === 'aws-chunked'
    const body = source
      ? objects.get(decodeURIComponent(source.slice(6)))
      : isChunked
        ? unchunked(sent)
        : sent
    if (body === undefined) return refusal(400, 'InvalidRequest', 'The source or body is wrong')
    const md5 = headers['content-md5']
    if (md5 !== undefined && md5 !== createHash('md5').update(body).digest('base64'))
      return refusal(400, 'BadDigest', 'The digest does not match')
    if (rules.hasObjectLock && !source && !isChunked && md5 === undefined) {
      const needed =
        'Content-MD5 OR x-amz-checksum- HTTP header is required for Put Object requests'
      return refusal(400, 'InvalidRequest', `${needed} with Object Lock parameters`)
    }
    objects.set(key, body)
    return [200, '']
  }

  function answer(request: IncomingMessage, sent: Buffer): Answer {
    const { pathname, searchParams } = new URL(request.url!, 'http://store')
    const [bucket, ...rest] = `${rules.isVirtualHosted ? 'chat/' : ''}${pathname.slice(1)}`.split(
      '/'
    )
    // Amazon reads a plus sign in a path as a space.
    const key = decodeURIComponent(rest.join('/').replaceAll('+', ' '))
    if (bucket === '') return [200, '<ListAllMyBucketsResult><Name>chat</Name>']
    if (bucket !== 'chat')
      return refusal(404, 'NoSuchBucket', 'The specified bucket does not exist')
    if (request.method === 'PUT') return put(request, key, sent)
    if (key === '') {
      if (rules.deniesListing)
        return refusal(403, 'AccessDenied', 'arn:aws:iam::1:user/a may not list')
      const keys = [...objects.keys()].filter(one => one.startsWith(searchParams.get('prefix')!))
      const listed = keys
        .map(one => `<Contents><Key>${one.replaceAll('&', '&amp;')}</Key></Contents>`)
        .join('')
      return [
        200,
        `<ListBucketResult><Name>chat</Name><IsTruncated>false</IsTruncated>${listed}</ListBucketResult>`
      ]
    }
    const object = objects.get(key)
    if (object === undefined) return refusal(404, 'NoSuchKey', 'The specified key does not exist.')
    const [, from = 0, to = object.length] = /(\d+)-(\d+)/.exec(request.headers.range ?? '') ?? []
    const part = object.subarray(+from, +to + 1)
    return [200, part, { 'content-length': `${part.length}` }]
  }

  const server = createServer(async (request, response) => {
    const [status, body, headers] = answer(request, await buffer(request))
    response.writeHead(status, headers).end(body)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  const { port } = server.address() as AddressInfo
  return { url: `http://127.0.0.1:${port}${rules.isVirtualHosted ? '' : '/chat'}`, objects }
}

/** Undefined if a chunk but the last is under 8 KiB, or the checksum is wrong. */
function unchunked(sent: Buffer): Buffer | undefined {
  const chunks: Buffer[] = []
  let at = 0
  for (let size = 1; size > 0; at += size + 2 * Math.sign(size)) {
    const end = sent.indexOf('\r\n', at)
    size = Number.parseInt(sent.toString('latin1', at, end), 16)
    at = end + 2
    if (size > 0) chunks.push(sent.subarray(at, at + size))
  }
  const body = Buffer.concat(chunks)
  const checksum = Buffer.from(crc32(body).toString(16).padStart(8, '0'), 'hex').toString('base64')
  const isValid =
    chunks.slice(0, -1).every(chunk => chunk.length >= 8_192) &&
    sent.toString('latin1', at) === `x-amz-checksum-crc32:${checksum}\r\n\r\n`
  return isValid ? body : undefined
}
