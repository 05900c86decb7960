import { chmodSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { build } from 'esbuild'

const dist = join(import.meta.dirname, '../../dist')
const bin = join(dist, 'bin')

/** Packages with native code, or with files of their own that they find by their location. */
const external = ['level', 'msgpackr', 'pino', 'fastify', '@fastify/*', 'jose']

/**
 * Joins the modules of the program, and those of its libraries, into a few files in `dist/bin`. A
 * node then starts with a third of the processor time.
 */
rmSync(bin, { recursive: true, force: true })
await build({
  absWorkingDir: dist,
  entryPoints: ['cmd/ringset.js'],
  outdir: bin,
  bundle: true,
  splitting: true,
  format: 'esm',
  platform: 'node',
  external,
  // Libraries in CommonJS format load the modules of Node with `require`.
  banner: {
    js: "import { createRequire as requireFrom } from 'node:module'; const require = requireFrom(import.meta.url);"
  },
  logLevel: 'warning'
})
chmodSync(join(bin, 'ringset.js'), 0o755)
