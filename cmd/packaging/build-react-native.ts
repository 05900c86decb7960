import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { build } from 'esbuild'
import { writeContents } from './contents/contents.ts'
import { librariesOf, sourcesOf } from './contents/libraries.ts'
import { withoutToolErrors } from './without-tool-errors.ts'

const root = join(import.meta.dirname, '../..')

/** The code of `ringset/react-native`: one CommonJS module, in a syntax that Hermes compiles. */
export async function reactNativeBundle(): Promise<{ code: string; libraries: string[] }> {
  const { outputFiles, metafile } = await build({
    absWorkingDir: root,
    entryPoints: ['src/sdk/client/react-native/react-native.ts'],
    bundle: true,
    format: 'cjs',
    platform: 'browser',
    target: 'es2020',
    supported: { 'async-generator': false, 'for-await': false },
    plugins: [withoutToolErrors],
    metafile: true,
    write: false
  })
  return { code: outputFiles[0]!.text, libraries: librariesOf(sourcesOf(metafile, root)) }
}

/**
 * Writes `react-native.cjs` and its licence notices and SBOM into `folder`, and returns its
 * libraries.
 */
export async function buildReactNative(folder: string): Promise<string[]> {
  const { code, libraries } = await reactNativeBundle()
  await writeFile(join(folder, 'react-native.cjs'), code)
  writeContents(folder, { name: 'ringset-react-native', libraries }, 'react-native.')
  return libraries
}
