import { existsSync, readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

const root = join(import.meta.dirname, '../..')
const page = join(root, 'src/web/chat')

/** `ringset/client` in the page: the sources of the SDK, so that it need not be built first. */
const sdk = join(root, 'src/sdk/client/browser/browser.ts')

/**
 * Builds the page. Returns the folder.
 *
 * @param client module that replaces the SDK in tests
 */
export async function buildPage(outDir = join(root, 'dist/page'), client = sdk): Promise<string> {
  const { build } = await import('vite')
  await build({
    configFile: false,
    root: page,
    base: './',
    logLevel: 'warn',
    resolve: { alias: { 'ringset/client': client } },
    oxc: { jsx: { runtime: 'automatic', importSource: 'preact' } },
    build: {
      outDir,
      emptyOutDir: true,
      // The Content-Security-Policy does not allow data URLs.
      assetsInlineLimit: 0,
      target: 'es2023',
      // Browsers with the CSS function light-dark().
      cssTarget: ['chrome123', 'firefox120', 'safari17.5'],
      modulePreload: { polyfill: false }
    }
  })
  return outDir
}

/** The page is built again only after a change of the sources or of the installed packages. */
function isCurrent(): boolean {
  const built = join(root, 'dist/page/index.html')
  if (!existsSync(built)) return false
  const builtAtMs = statSync(built).mtimeMs
  const sources = readdirSync(join(root, 'src'), { recursive: true, encoding: 'utf8' })
  const inputs = [...sources.map(name => join('src', name)), 'package-lock.json']
  return inputs.every(name => statSync(join(root, name)).mtimeMs < builtAtMs)
}

if (process.argv[1] === fileURLToPath(import.meta.url) && !isCurrent()) await buildPage()
