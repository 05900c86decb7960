import { join } from 'node:path'
import { promisify } from 'node:util'
import { nodeResolve, type RollupLog, rollup, webpack } from '@ringset/tools/bundlers.ts'
import { build as esbuild } from 'esbuild'
import { build as vite } from 'vite'

export interface BundleJob {
  /** The project, which has the SDK in its node_modules. */
  readonly folder: string
  readonly source: string
  /** The name of the result in `folder`. */
  readonly output: string
  readonly platform: 'node' | 'browser'
  readonly format: 'cjs' | 'esm'
}

/**
 * Each bundler uses minimal options, as an application would, and rejects if it reports a problem.
 */
export const bundlers = {
  async esbuild({ folder, source, output, platform, format }: BundleJob): Promise<void> {
    const files = { absWorkingDir: folder, entryPoints: [source], outfile: output }
    const { warnings } = await esbuild({ ...files, bundle: true, platform, format })
    refuse(warnings.map(({ text }) => text))
  },

  async Rollup({ folder, source, output, platform, format }: BundleJob): Promise<void> {
    const exportConditions = [platform]
    const plugins = [nodeResolve({ exportConditions, preferBuiltins: platform === 'node' })]
    const warnings: string[] = []
    const onwarn = ({ code, message }: RollupLog): void => {
      if (code !== 'UNUSED_EXTERNAL_IMPORT') warnings.push(message)
    }
    // Tree shaking takes most of Rollup's time, and the other bundlers already cover it.
    const bundle = await rollup({ input: join(folder, source), plugins, onwarn, treeshake: false })
    await bundle.write({ file: join(folder, output), format, inlineDynamicImports: true })
    await bundle.close()
    refuse(warnings)
  },

  async Vite({ folder, source, output, platform, format }: BundleJob): Promise<void> {
    const input = join(folder, source)
    const rolldownOptions = { input, output: { entryFileNames: output, format } }
    const build = { outDir: folder, emptyOutDir: false, ssr: platform === 'node', rolldownOptions }
    const common = { root: folder, configFile: false, logLevel: 'error' } as const
    await vite({ ...common, build, ssr: { noExternal: true } })
  },

  async webpack({ folder, source, output, platform }: BundleJob): Promise<void> {
    const stats = await promisify<webpack.Configuration, webpack.Stats | undefined>(webpack)({
      context: folder,
      entry: `./${source}`,
      target: platform === 'node' ? 'node' : 'web',
      mode: 'production',
      optimization: { minimize: false },
      performance: false,
      output: { path: folder, filename: output }
    })
    const { errors, warnings } = stats!.compilation
    refuse([...errors, ...warnings].map(({ message }) => message))
  }
}

function refuse(problems: readonly string[]): void {
  if (problems.length > 0) throw new Error(problems.join('\n'))
}
