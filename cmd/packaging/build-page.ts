import { createHash } from 'node:crypto'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { brotliCompressSync, gzipSync } from 'node:zlib'
import type { InlineConfig } from 'vite'
import { writeContents } from './contents/contents.ts'
import { librariesOf, recordSources } from './contents/libraries.ts'
import { directImports } from './direct-imports.ts'

const root = join(import.meta.dirname, '../..')
const page = join(root, 'src/web/chat')

export const fontFile = join(
  root,
  'node_modules/@fontsource-variable/hanken-grotesk/files/hanken-grotesk-latin-wght-normal.woff2'
)

/**
 * Builds the page into `outDir`, which is emptied first. Returns the folders of its libraries.
 *
 * @param client the module that replaces the SDK in tests.
 */
export async function buildPage(outDir: string, client?: string): Promise<string[]> {
  const sources = new Set([fontFile])
  const folder = mkdtempSync(join(tmpdir(), 'ringset-font-'))
  try {
    const font = join(folder, 'font-subset.woff2')
    writeFileSync(font, await fontSubset())
    const alias = { 'font-subset.woff2': font, ...(client && { '@ringset/sdk/client': client }) }
    await bundle(page, outDir, alias, sources)
  } finally {
    rmSync(folder, { recursive: true })
  }
  await bundleWorker(outDir, sources)
  return finish(outDir, 'ringset-chat-page', sources)
}

/** Builds the web console into `outDir`. It shares no file with the chat page. */
export async function buildConsole(outDir: string): Promise<string[]> {
  const sources = new Set<string>()
  await bundle(join(root, 'src/web/console'), outDir, {}, sources)
  return finish(outDir, 'ringset-console', sources)
}

/**
 * Compresses a built page, writes its licence notices and SBOM, and returns the folders of its
 * libraries.
 */
function finish(outDir: string, name: string, sources: Set<string>): string[] {
  compressAssets(join(outDir, 'assets'))
  const libraries = librariesOf(sources)
  writeContents(outDir, { name, libraries })
  return libraries
}

/**
 * Bundles the service worker as one classic script that lists the files to cache for offline
 * startup.
 */
async function bundleWorker(outDir: string, sources: Set<string>): Promise<void> {
  const { build } = await import('vite')
  // Exclude the emoji and the fonts for other alphabets.
  const assets = readdirSync(join(outDir, 'assets')).filter(name =>
    /\.(js|css)$|^font-subset/.test(name)
  )
  const files = ['theme.js', 'icon.svg', ...assets.sort().map(name => `assets/${name}`)]
  const hash = createHash('sha256')
  for (const file of ['index.html', ...files]) hash.update(readFileSync(join(outDir, file)))
  const [script] = /assets\/[^"]+\.js/.exec(readFileSync(join(outDir, 'index.html'), 'utf8'))!
  await build({
    configFile: false,
    root: page,
    publicDir: false,
    plugins: [directImports(), recordSources(sources, page)],
    logLevel: 'warn',
    define: { RELEASE: JSON.stringify({ id: hash.digest('hex').slice(0, 16), script, files }) },
    build: {
      outDir,
      emptyOutDir: false,
      target: 'es2023',
      modulePreload: false,
      rolldownOptions: {
        input: join(page, 'installed/service-worker.ts'),
        output: { format: 'iife', entryFileNames: 'service-worker.js' },
        transform: { define: { 'import.meta': '{}' } },
        treeshake: { moduleSideEffects: false }
      }
    }
  })
}

/** What the build and `npm run dev` have in common. */
export function viteOptions(source: string, alias: Record<string, string>): InlineConfig {
  return {
    configFile: false,
    root: source,
    logLevel: 'warn',
    resolve: { alias },
    oxc: { jsx: { runtime: 'automatic', importSource: 'preact' } }
  }
}

async function bundle(
  source: string,
  outDir: string,
  alias: Record<string, string>,
  sources: Set<string>
): Promise<void> {
  const { build } = await import('vite')
  await build({
    ...viteOptions(source, alias),
    base: './',
    plugins: [directImports(), recordSources(sources, source)],
    worker: { plugins: () => [directImports(), recordSources(sources, source)] },
    build: {
      outDir,
      emptyOutDir: true,
      // Never inline assets, because the Content-Security-Policy does not allow data URLs.
      assetsInlineLimit: 0,
      // The first view is deliberately one file, and a test limits its compressed size.
      chunkSizeWarningLimit: 700,
      target: 'es2023',
      // Target browsers that support the CSS function light-dark().
      cssTarget: ['chrome123', 'firefox120', 'safari17.5'],
      modulePreload: { polyfill: false },
      rolldownOptions: {
        // Disable the warning about slow plugins, which a busy machine would trigger.
        checks: { bundlerTimings: false },
        // Declare the SDK free of side effects. Otherwise the first view would include every SDK
        // export that any part of the page uses.
        treeshake: { moduleSideEffects: [{ test: /src\/sdk\/client\//, sideEffects: false }] },
        output: {
          // Use one file for the first view, because several small files compress worse.
          codeSplitting: { groups: [{ name: 'page', tags: ['$initial'] }] }
        }
      }
    }
  })
}

/** The characters that style/font.css lists, in the weights that the page uses. */
async function fontSubset(): Promise<Buffer> {
  const { default: subsetFont } = await import('subset-font')
  const ranges = readFileSync(join(page, 'style/font.css'), 'utf8').matchAll(/U\+(\w+)-?(\w+)?/g)
  let characters = ''
  for (const [, first = '', last = first] of ranges) {
    for (let code = Number(`0x${first}`); code <= Number(`0x${last}`); code++) {
      characters += String.fromCodePoint(code)
    }
  }
  const options = {
    targetFormat: 'woff2' as const,
    keepFeatures: ['kern', 'liga', 'tnum'],
    variationAxes: { wght: { min: 400, max: 700 } }
  }
  return await subsetFont(readFileSync(fontFile), characters, options)
}

/** The entry point sends `FILE.br` or `FILE.gz` instead of `FILE` to browsers that accept it. */
function compressAssets(folder: string): void {
  for (const name of readdirSync(folder).filter(name => /\.(js|css|json)$/.test(name))) {
    const file = join(folder, name)
    const content = readFileSync(file)
    writeFileSync(`${file}.br`, brotliCompressSync(content))
    writeFileSync(`${file}.gz`, gzipSync(content, { level: 9 }))
  }
}
