import { join } from 'node:path'
import { build } from 'esbuild'
import { librariesOf, sourcesOf } from './contents/libraries.ts'
import { sdkEntries } from './sdk-entries.ts'
import { withoutToolErrors } from './without-tool-errors.ts'

const root = join(import.meta.dirname, '../..')

/**
 * Lists the exports in a form that Node detects, so that an application's tests can `import` them
 * by name. esbuild adds this list only to bundles for Node.
 */
function withExportNames(code: string): string {
  const [getters] = /^__export\(react_native_exports, \{[^}]+/m.exec(code)!
  return `${code}0 && (module.exports = { ${getters.match(/\w+(?=:)/g)!.join(', ')} });\n`
}

/** The code of `ringset/react-native`: one CommonJS module, in a syntax that Hermes compiles. */
export async function reactNativeBundle(): Promise<{ code: string; libraries: string[] }> {
  const { outputFiles, metafile } = await build({
    absWorkingDir: root,
    entryPoints: [sdkEntries['react-native']],
    bundle: true,
    format: 'cjs',
    platform: 'browser',
    target: 'es2020',
    supported: { 'async-generator': false, 'for-await': false },
    plugins: [withoutToolErrors],
    metafile: true,
    write: false
  })
  const code = withExportNames(outputFiles[0]!.text)
  return { code, libraries: librariesOf(sourcesOf(metafile, root)) }
}
