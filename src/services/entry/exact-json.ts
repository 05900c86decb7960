import type { FastifyInstance, FastifyRequest } from 'fastify'
import { RingsetError } from '../../base/errors.ts'
import { hasLoneSurrogate, parseExactJson } from '../../base/parse-json.ts'
import { textOfBody } from '../../net/body-text.ts'

/** Makes a server refuse the JSON bodies whose texts or numbers it would change. */
export function readExactJson(app: FastifyInstance): void {
  // The parser of Fastify also refuses keys such as `__proto__`.
  const parse = app.getDefaultJsonParser('error', 'error')
  const read = async (request: FastifyRequest, body: Buffer): Promise<unknown> => {
    const json = await textOfBody(body, request.headers['content-type'])
    await new Promise((resolve, reject) => {
      parse(request, json, (error, value) => (error ? reject(error) : resolve(value)))
    })
    try {
      const value = parseExactJson(json)
      if (hasLoneSurrogate(value)) throw new Error('a text has half of a surrogate pair')
      return value
    } catch (error) {
      throw new RingsetError('BAD_REQUEST', (error as Error).message)
    }
  }
  app.addContentTypeParser('application/json', { parseAs: 'buffer' }, read)
}
