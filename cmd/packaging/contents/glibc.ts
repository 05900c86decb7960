import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/** The bytes of an ELF header that identify the architecture. */
const machineOf = (binary: Buffer): number => binary.readUInt16LE(18)

/**
 * Returns the oldest glibc version that can run the archive in `folder`, such as `2.28`. This is
 * the highest symbol version required by its Node.js binary or its native modules for the same CPU.
 * Returns undefined if they do not use glibc.
 */
export function neededGlibc(folder: string): string | undefined {
  const node = readFileSync(join(folder, 'node'))
  const modules = readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter(path => path.endsWith('.node'))
    .map(path => readFileSync(join(folder, path)))
  return [node, ...modules]
    .filter(binary => binary.toString('latin1', 1, 4) === 'ELF')
    .filter(binary => machineOf(binary) === machineOf(node))
    .flatMap(binary => binary.toString('latin1').match(/\0GLIBC_[\d.]+(?=\0)/g) ?? [])
    .map(name => name.slice('\0GLIBC_'.length))
    .sort(new Intl.Collator('en', { numeric: true }).compare)
    .at(-1)
}
