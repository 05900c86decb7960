import { join } from 'node:path'
import { build } from 'esbuild'

/** The code of `ringset/react-native`: one CommonJS module, in a syntax that Hermes compiles. */
export async function reactNativeBundle(): Promise<string> {
  const { outputFiles } = await build({
    absWorkingDir: join(import.meta.dirname, '../..'),
    entryPoints: ['src/sdk/client/react-native/react-native.ts'],
    bundle: true,
    format: 'cjs',
    platform: 'browser',
    target: 'es2020',
    supported: { 'async-generator': false, 'for-await': false },
    write: false
  })
  return outputFiles[0]!.text
}
