/**
 * `npm run dev`: runs `single.yaml` from the sources, and restarts it when one of them changes.
 * Vite serves the chat page and the console, and passes their requests on to the entry point.
 */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createServer as createHttpServer } from 'node:http'
import { join } from 'node:path'
import { loadConfig, readSecrets, registerSettings } from '@ringset/control/config'
import { prepareSecrets } from '@ringset/control/pki'
import { nodeFeatures } from '@ringset/features/node'
import { consoleSecret } from '@ringset/net'
import { createServer, type ViteDevServer } from 'vite'
import { fontFile, viteOptions } from './build-page.ts'

registerSettings(nodeFeatures)

const root = join(import.meta.dirname, '../..')
const data = join(root, '.ringset-dev')
const configFile = join(root, 'cluster-configs/single.yaml')
const port = 7070
const entryPoint = { target: 'http://127.0.0.1:7080' }

const server = createHttpServer((request, response) => {
  const { middlewares } = request.url?.startsWith('/console/') ? webConsole : chatPage
  middlewares(request, response)
})

function serve(name: string, base: string, proxied: string): Promise<ViteDevServer> {
  const alias = { 'font-subset.woff2': fontFile }
  return createServer({
    ...viteOptions(join(root, 'src/web', name), alias),
    base,
    cacheDir: join(root, 'node_modules/.cache/dev', name),
    server: {
      middlewareMode: true,
      hmr: { server },
      proxy: { [proxied]: entryPoint },
      // Do not serve the data directory, which contains the cluster's secrets.
      fs: { allow: [join(root, 'src'), join(root, 'node_modules')] }
    }
  })
}

const chatPage = await serve('chat', '/', '/v1/')
const webConsole = await serve('console', '/console/', '^/console/(api|reports)/')
await once(server.listen(port, '127.0.0.1'), 'listening')

await prepareSecrets(data, loadConfig(configFile), {})
const secret = consoleSecret(readSecrets(data).secret)
console.log(`chat page: http://127.0.0.1:${port}/`)
console.log(`console:   http://127.0.0.1:${port}/console/#secret=${secret}`)

const watch = ['--watch', '--watch-preserve-output']
const command = ['cmd/ringset.ts', 'node', 'run', 'n1', '-c', configFile]
const node = spawn(process.execPath, [...watch, ...command, '--data', data], {
  cwd: root,
  stdio: 'inherit'
})
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => node.kill(signal))
node.on('exit', code => process.exit(code ?? 0))
