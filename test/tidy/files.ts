import { readdirSync, readFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'

export const root = fileURLToPath(new URL('../..', import.meta.url))

const folders = ['src', 'cmd', 'test', 'docs', 'proto', 'cluster-configs', '.github']
const rootFiles = ['README.md', 'CHANGELOG.md', 'package.json', 'vitest.config.ts']

/**
 * The root-relative paths of all hand-written files, excluding the output of npm, TypeScript and
 * buf.
 */
export function writtenFiles(): string[] {
  const found = folders.flatMap(folder =>
    readdirSync(join(root, folder), { recursive: true, withFileTypes: true })
      .filter(entry => entry.isFile())
      .map(entry => relative(root, join(entry.parentPath, entry.name)))
  )
  return [
    ...rootFiles,
    ...found
      .filter(path => !/^src.(net.rpc.gen|sdk.dart.lib.src.generated)\b/.test(path))
      .filter(
        path => !/__pycache__|egg-info|^src.sdk.python.build\b|\.dart_tool|pubspec\.lock/.test(path)
      )
      .filter(path => !/^test.releases.\d/.test(path))
      .filter(path => !/\.(png|webp|gen\.ts)$/.test(path))
  ].sort()
}

export function readText(path: string): string {
  return readFileSync(join(root, path), 'utf8')
}

/** A Markdown page without its fenced blocks. */
export function prose(markdown: string): string {
  return markdown.replaceAll(/^```[^\n]*\n[\s\S]*?^```$/gm, '')
}

/** The fenced blocks of one language. */
export function blocks(markdown: string, language: string): string[] {
  const fence = new RegExp(`^\`\`\`${language}\\n([\\s\\S]*?)^\`\`\`$`, 'gm')
  return [...markdown.matchAll(fence)].map(match => match[1]!)
}
