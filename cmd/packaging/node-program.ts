/*
 * The program again, for `ringset node run`. The bundler splits the code that commands share into
 * hundreds of small files, and a node would load most of them. What this file imports is bundled
 * into one file instead, with a code cache that only nodes write.
 */
import '@ringset/features/node'
import '../commands/nodes/node.ts'
import '../ringset.ts'

export { loadConfig } from '@ringset/control/config'
export { runNode } from '@ringset/node/run'
