import { join } from 'node:path'
import { buildProgram } from '../../cmd/packaging/build-program.ts'

const folder = import.meta.dirname

/**
 * The end of a module's path → the file in `folder` that replaces it. The build has already
 * rewritten imports of entry points to such paths.
 */
const replacements = Object.entries({
  '/raft/replica/replica.ts': 'replica.ts',
  '/transfer/transfer.ts': 'transfer.ts',
  '/create-table-keeper.ts': 'create-table-keeper.ts'
})

/** Only `src/node` gets the replacements, because they import the originals. */
const replaceModules = {
  name: 'broken-modules',
  resolveId(specifier: string, importer?: string) {
    const file = replacements.find(([end]) => specifier.endsWith(end))?.[1]
    return file && importer?.includes('/src/node/') ? join(folder, file) : null
  }
}

/**
 * Builds a program whose nodes have the defect that RINGSET_BROKEN_BUILD names, and returns its
 * path.
 * @param directory must be inside the repository, where the program finds its native modules.
 */
export async function buildBreakableProgram(directory: string): Promise<string> {
  await buildProgram(directory, [replaceModules])
  return join(directory, 'ringset.js')
}

/**
 * Throws unless the defect was active, because the run would prove nothing.
 * @param texts the log of each node.
 */
export function mustHaveRun(texts: readonly string[], name: string): void {
  for (const hook of ['keeper', 'replica', 'transfer']) {
    const mark = JSON.stringify({ level: 'warn', event: 'broken_build', name, hook })
    const count = texts.filter(text => text.includes(mark)).length
    // Every node has a table, but only some have a replica or a gateway.
    if (count < (hook === 'keeper' ? texts.length : 1)) throw new Error(`a log lacks ${mark}`)
  }
}
