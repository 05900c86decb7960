import type { FastifyInstance, FastifyRequest } from 'fastify'
import { admitJson, type ShapeLimits } from '../../../protocol/work/json-shape.ts'

/** The schema of a route examines each value, also after the first mistake. */
const bodyShape: ShapeLimits = { values: 512, depth: 16 }

interface JsonSize {
  readonly bytes: number
  readonly values: number
}

const sizes = new WeakMap<FastifyRequest, JsonSize>()

/** Makes a scope refuse a JSON body with too many values or levels before it is parsed. */
export function admitJsonBodies(scope: FastifyInstance): void {
  const parse = scope.getDefaultJsonParser('error', 'error')
  scope.removeContentTypeParser('application/json')
  scope.addContentTypeParser('application/json', { parseAs: 'buffer' }, (request, body, done) => {
    try {
      sizes.set(request, { bytes: body.length, values: admitJson(body as Buffer, bodyShape) })
    } catch (error) {
      done(Object.assign(new Error((error as Error).message), { statusCode: 413 }))
      return
    }
    void parse(request, body.toString(), done)
  })
}

/** Zeros for a request without a JSON body. */
export function jsonSizeOf(request: FastifyRequest): JsonSize {
  return sizes.get(request) ?? { bytes: 0, values: 0 }
}
