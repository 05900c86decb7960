import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/** The bytes of an ELF header that identify the architecture. */
const machineOf = (binary: Buffer): number => binary.readUInt16LE(18)

/**
 * The oldest glibc on which the archive in `folder` runs, such as `2.28`: the highest version of a
 * symbol that its Node.js or a native module for the same CPU needs. Undefined if they do not use
 * glibc.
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
