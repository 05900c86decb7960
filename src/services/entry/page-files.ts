import { existsSync } from 'node:fs'
import { join, sep } from 'node:path'
import files from '@fastify/static'
import type { TableView } from '@ringset/routing-table'
import type { FastifyInstance } from 'fastify'
import type { ChoiceRules } from './choice-rules.ts'
import { contentPolicy } from './content-policy.ts'

export interface PageOptions {
  readonly pageDirectory: string
  readonly fileStoreUrl?: string | undefined
  readonly rules: Pick<ChoiceRules, 'relayAddresses'>
  table(): TableView
}

const missingPage = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>ringset</title>
<h1>ringset</h1>
<p>The cluster is running, but the chat page is not built. Build it with <code>npm run build</code>
and restart this node.</p>
</html>
`

/**
 * Serves the built chat page, or a note that it is missing. Names of files in `assets` contain a
 * hash of the content, so browsers may cache them.
 */
export async function addPage(app: FastifyInstance, options: PageOptions): Promise<void> {
  const { pageDirectory, table } = options
  if (!existsSync(join(pageDirectory, 'index.html'))) {
    app.get('/', { schema: { hide: true } }, (_, reply) =>
      reply
        .code(404)
        .header('content-security-policy', "default-src 'none'")
        .type('text/html; charset=utf-8')
        .send(missingPage)
    )
    return
  }
  const assets = join(pageDirectory, 'assets') + sep
  await app.register(files, {
    root: pageDirectory,
    cacheControl: false,
    preCompressed: true,
    setHeaders: (reply, path) => {
      if (path.startsWith(assets)) {
        reply.header('cache-control', 'public, max-age=31536000, immutable')
        return
      }
      reply.header('cache-control', 'no-cache')
      const relays = options.rules.relayAddresses()
      reply.header('content-security-policy', contentPolicy(table(), options.fileStoreUrl, relays))
    }
  })
}
