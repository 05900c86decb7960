import { createHmac } from 'node:crypto'
import { constants } from 'node:fs'
import { type FileHandle, open, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import type { DrillReport } from './api/console-api.ts'
import type { ConsoleHost } from './console-host.ts'

const pageName = 'report.html'
/** The search depth. A suite has a folder per scenario, which contains a folder per run. */
const depthMax = 3
/** Folders searched for drill reports. At the limit: the remaining folders are not shown. */
const foldersMax = 500
const pageBytesMax = 16 * 1024 * 1024
const linkMs = 10 * 60_000

/**
 * The drill reports in the data directory. Links carry a signature instead of a path, so they can
 * refer only to files that the server itself found, and a new tab can open it without the page's
 * token.
 */
export class Reports {
  readonly #place: ConsoleHost

  constructor(place: ConsoleHost) {
    this.#place = place
  }

  /** Newest first. */
  async list(): Promise<DrillReport[]> {
    const untilMs = Date.now() + linkMs
    const reports: DrillReport[] = []
    for (const name of await this.#names()) {
      const report = await this.#withPage(name, async file => {
        const { buffer, bytesRead } = await file.read(Buffer.alloc(1_024))
        const [, title = ''] = /<title>([^<]*)/.exec(buffer.toString('utf8', 0, bytesRead)) ?? []
        const path = `console/reports/${untilMs}-${this.#signature(name, untilMs)}`
        return { name, title, path, atMs: (await file.stat()).mtimeMs }
      })
      if (report !== undefined) reports.push(report)
    }
    return reports.sort((a, b) => b.atMs - a.atMs)
  }

  /** Returns a report's page, or undefined if the link is invalid or has expired. */
  async page(link: string): Promise<Buffer | undefined> {
    const [, time, signature] = /^(\d{1,15})-([\w-]{43})$/.exec(link) ?? []
    const untilMs = Number(time)
    if (!(untilMs > Date.now())) return undefined
    const name = (await this.#names()).find(name => this.#signature(name, untilMs) === signature)
    return name === undefined ? undefined : this.#withPage(name, file => file.readFile())
  }

  /** The folders with a report, relative to the reports folder. Links are not followed. */
  async #names(): Promise<string[]> {
    if (!this.#place.isLocal) return []
    const names: string[] = []
    const folders = [{ name: '', depth: 0 }]
    for (const [i, { name, depth }] of folders.entries()) {
      if (i === foldersMax) break
      const path = join(this.#place.folder.reportsFolder, name)
      for (const entry of await readdir(path, { withFileTypes: true }).catch(() => [])) {
        if (entry.isFile() && entry.name === pageName) names.push(name)
        if (!entry.isDirectory() || depth === depthMax) continue
        folders.push({ name: join(name, entry.name), depth: depth + 1 })
      }
    }
    return names
  }

  async #withPage<T>(name: string, read: (file: FileHandle) => Promise<T>): Promise<T | undefined> {
    const path = join(this.#place.folder.reportsFolder, name, pageName)
    await using file = await open(path, constants.O_RDONLY | constants.O_NOFOLLOW).catch(
      () => undefined
    )
    return file && (await file.stat()).size <= pageBytesMax ? await read(file) : undefined
  }

  #signature(name: string, untilMs: number): string {
    const [key] = this.#place.parts.secrets.tokenKeys.value
    return createHmac('sha256', key!)
      .update(`ringset report ${untilMs} ${name}`)
      .digest('base64url')
  }
}
