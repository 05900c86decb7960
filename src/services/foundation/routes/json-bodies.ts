import { RingsetError } from '@ringset/base'
import { hasLoneSurrogate, parseExactJson } from '@ringset/base/input'
import { textOfBody } from '@ringset/net/http'
import { admitJson, type ShapeLimits } from '@ringset/protocol/packets'
import type { FastifyInstance, FastifyRequest } from 'fastify'

/** The limits are tight, because route schemas validate every value, even after the first error. */
const bodyShape: ShapeLimits = { values: 512, depth: 16 }

interface JsonSize {
  readonly bytes: number
  readonly values: number
}

const sizes = new WeakMap<FastifyRequest, JsonSize>()

/**
 * Makes a Fastify scope reject, before parsing, JSON bodies that have too many values or levels, or
 * whose strings or numbers the parser would alter.
 */
export function readJsonBodies(scope: FastifyInstance, valuesMax = bodyShape.values): void {
  // Use Fastify's parser, because it also rejects keys such as `__proto__`.
  const parse = scope.getDefaultJsonParser('error', 'error')
  const read = async (request: FastifyRequest, body: Buffer): Promise<unknown> => {
    const json = await textOfBody(body, request.headers['content-type'])
    sizes.set(request, { bytes: body.length, values: admitted(json, valuesMax) })
    await new Promise((resolve, reject) => {
      parse(request, json, (error, value) => (error ? reject(error) : resolve(value)))
    })
    try {
      const value = parseExactJson(json)
      if (hasLoneSurrogate(value)) throw new Error('a string contains an unpaired surrogate')
      return value
    } catch (error) {
      throw new RingsetError('BAD_REQUEST', (error as Error).message)
    }
  }
  scope.removeContentTypeParser('application/json')
  scope.addContentTypeParser('application/json', { parseAs: 'buffer' }, read)
}

/**
 * Returns the number of values. Fails with the same error that Fastify uses for an oversized body.
 */
function admitted(json: string, values: number): number {
  try {
    return admitJson(json, { ...bodyShape, values })
  } catch (error) {
    throw Object.assign(new Error((error as Error).message), { statusCode: 413 })
  }
}

/** Returns the size of a request's JSON body, or zeros if it has none. */
export function jsonSizeOf(request: FastifyRequest): JsonSize {
  return sizes.get(request) ?? { bytes: 0, values: 0 }
}
