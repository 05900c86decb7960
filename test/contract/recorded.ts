import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { expect } from 'vitest'

/**
 * Compares lines with a file in `stored-formats/`. `UPDATE_STORED_FORMATS=1` appends new lines to
 * the file, and only `UPDATE_STORED_FORMATS=all` changes existing ones.
 *
 * @param rule why the existing lines must not change
 */
export function expectRecorded(file: string, lines: readonly string[], rule: string): void {
  const path = new URL(`stored-formats/${file}`, import.meta.url)
  const text = `${lines.join('\n')}\n`
  const recorded = existsSync(path) ? readFileSync(path, 'utf8') : ''
  const update = process.env.UPDATE_STORED_FORMATS
  if (update === 'all' || (update === '1' && text.startsWith(recorded))) writeFileSync(path, text)
  else expect(text, `${rule}: see docs/internals/extending.md`).toBe(recorded)
}
