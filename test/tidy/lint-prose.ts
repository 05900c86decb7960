// Rejects retired phrases in docs, comments and strings: `npm run prose`.
import { readText, writtenFiles } from './files.ts'
import { findRetiredPhrases } from './retired-phrases.ts'

/** The snapshots in test/surfaces list identifiers, not prose. */
const skipped = /retired-phrases|LICENSE|^test.surfaces.*\.txt$/

for (const path of writtenFiles().filter(path => !skipped.test(path))) {
  for (const { line, phrase, replacement } of findRetiredPhrases(path, readText(path))) {
    process.stderr.write(`${path}:${line}: instead of "${phrase}", write: ${replacement}\n`)
    process.exitCode = 1
  }
}
