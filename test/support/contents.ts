import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { JsonStrictValidator, Version } from '@ringset/tools/cyclonedx.ts'
import { expect } from 'vitest'

const validator = new JsonStrictValidator(Version.v1dot6)
/** The shortest real licence, 0BSD, has about 600 characters. */
const shortestNotice = 500

/**
 * Checks that the list in a folder is valid CycloneDX, and that each of its components has a
 * notice with a text. Returns the names of the components.
 */
export async function checkedContents(folder: string): Promise<string[]> {
  const read = (name: string) => readFileSync(join(folder, name), 'utf8')
  const list = read('sbom.cdx.json')
  expect(await validator.validate(list)).toBeNull()
  const components: { name: string; version: string }[] = JSON.parse(list).components
  const notices = read('licenses.txt').split(/^==== /m)
  for (const { name, version } of components) {
    const notice = notices.find(text => text.startsWith(`${name} ${version} (`))
    expect(notice?.length ?? 0, name).toBeGreaterThan(shortestNotice)
  }
  return components.map(({ name }) => name)
}

/** The libraries that Rolldown and esbuild name in the comments of code that is not minified. */
export function librariesNamedIn(...paths: string[]): string[] {
  const comment = /^\s*\/\/(?:#region)? (?:\.\.\/)*(?:node_modules\/(?:@[^/]+\/)?[^/]+\/)+/gm
  const names = paths
    .flatMap(path => readFileSync(path, 'utf8').match(comment) ?? [])
    .map(text => text.split('node_modules/').at(-1)!.slice(0, -1))
  expect(names).not.toEqual([])
  return [...new Set(names)]
}
