import { createRequire } from 'node:module'
import { resolve } from 'node:path'

/**
 * Loads an entry point of the SDK, such as `ringset/client`, from a built checkout of any version.
 * It goes by the checkout's `exports`, because the paths of the files are not stable.
 */
export function builtSdk<Exports>(checkout: string, entry: string): Exports {
  return createRequire(resolve(checkout, 'package.json'))(entry)
}
