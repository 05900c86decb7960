import { once } from 'node:events'
import { open as openFile, stat } from 'node:fs/promises'
import type { Readable } from 'node:stream'
import { promisify } from 'node:util'
import { crc32 } from 'node:zlib'
import { RingsetError, reasonOf } from '@ringset/base'
import { fileText, parseWithLongNumbers } from '@ringset/base/input'
import { type Entry, open, type ZipFile } from 'yauzl'

export const zipLimits = {
  /** @limit Import: files in an archive → `EXPORT_INVALID` */
  entries: 500_000,
  nameBytes: 1_024,
  /** @limit Import: size of one JSON file (bytes) → `EXPORT_INVALID` */
  jsonBytes: 64 * 1024 * 1024,
  /** @limit Import: objects and lists in one JSON file → `EXPORT_INVALID` */
  jsonObjects: 2_000_000,
  /**
   * The maximum expansion ratio. Real exports expand to about 20 times their size.
   * @limit Import: factor by which an archive expands → `EXPORT_INVALID`
   */
  expansion: 200
} as const

export const invalidExport = (text: string): RingsetError =>
  new RingsetError('EXPORT_INVALID', text)

/** Reads files of a ZIP archive. It writes nothing, so a name is never used as a path. */
export class ZipArchive {
  readonly #zip: ZipFile
  readonly #entries = new Map<string, Entry>()

  private constructor(zip: ZipFile) {
    this.#zip = zip
  }

  /** Opens an archive. Like `read`, it rejects with EXPORT_INVALID. */
  static async open(path: string): Promise<ZipArchive> {
    let archive: ZipArchive | undefined
    try {
      const { size } = await stat(path)
      // Decode names manually, because Slack writes UTF-8 file names without setting the UTF-8
      // flag.
      const options = { lazyEntries: true, autoClose: false, decodeStrings: false }
      archive = new ZipArchive(await promisify<string, object, ZipFile>(open)(path, options))
      await archive.#list(path, zipLimits.expansion * size + zipLimits.jsonBytes)
      return archive
    } catch (error) {
      archive?.close()
      throw invalidExport(`cannot read ${path}: ${reasonOf(error)}`)
    }
  }

  names(): string[] {
    return [...this.#entries.keys()]
  }

  /** Undefined if there is no such file. */
  sizeBytes(name: string): number | undefined {
    return this.#entries.get(name)?.uncompressedSize
  }

  /** Reads an entry. The ZIP library never reads beyond the entry's declared size. */
  async read(name: string): Promise<Buffer> {
    const entry = this.#entries.get(name)!
    try {
      const stream = await promisify<Entry, Readable>(this.#zip.openReadStream.bind(this.#zip))(
        entry
      )
      const chunks: Buffer[] = []
      await once(
        stream.on('data', chunk => chunks.push(chunk)),
        'end'
      )
      const bytes = Buffer.concat(chunks)
      if (crc32(bytes) !== entry.crc32) throw new Error('its checksum does not match')
      return bytes
    } catch (error) {
      throw invalidExport(`${JSON.stringify(name)} is damaged: ${reasonOf(error)}`)
    }
  }

  /** Reads a file that contains a JSON array. Returns an empty array if the file is missing. */
  async readList(name: string): Promise<readonly unknown[]> {
    const sizeBytes = this.sizeBytes(name)
    if (sizeBytes === undefined) return []
    if (sizeBytes > zipLimits.jsonBytes)
      throw invalidExport(`${JSON.stringify(name)} exceeds 64 MiB`)
    const bytes = await this.read(name)
    if (countObjects(bytes) > zipLimits.jsonObjects)
      throw invalidExport(`${JSON.stringify(name)} has more than 2,000,000 objects and lists`)
    const text = fileText(bytes, JSON.stringify(name), 'EXPORT_INVALID')
    try {
      const items = parseWithLongNumbers(text)
      if (Array.isArray(items)) return items
    } catch {
      // Discard the parser's error, because its message would quote the text.
    }
    throw invalidExport(`${JSON.stringify(name)} is not a JSON array`)
  }

  close(): void {
    this.#zip.close()
  }

  [Symbol.dispose](): void {
    this.close()
  }

  async #list(path: string, limitBytes: number): Promise<void> {
    const zip = this.#zip
    let totalBytes = 0
    for (let i = 0; i < zip.entryCount || (await hasUncounted(zip, path)); i++) {
      if (zip.entryCount > zipLimits.entries)
        throw new Error('the archive has too many files; export shorter periods')
      const next = once(zip, 'entry')
      zip.readEntry()
      const [entry] = (await next) as [Entry]
      // Convert the backslashes that some Windows tools write.
      const name = `${entry.fileName}`.normalize().replaceAll('\\', '/')
      totalBytes += entry.uncompressedSize
      if (totalBytes > limitBytes)
        throw new Error(`the archive expands to more than ${zipLimits.expansion} times its size`)
      if (
        entry.fileNameLength + entry.extraFieldLength + entry.fileCommentLength >
        zipLimits.nameBytes
      )
        throw new Error('a file name is too long')
      if (/^\/|(^|\/)\.\.\//.test(name) || this.#entries.has(name))
        throw new Error(`the name ${JSON.stringify(name)} is unsafe, or is used twice`)
      if (!name.endsWith('/') && !name.startsWith('__MACOSX/')) this.#entries.set(name, entry)
    }
  }
}

/**
 * Whether the directory continues after its stated number of entries, and if so, corrects that
 * number. macOS writes it modulo 65,536, so a large export that was packed again would lose days.
 */
async function hasUncounted(zip: ZipFile, path: string): Promise<boolean> {
  const file = await openFile(path)
  const position = Number(zip.readEntryCursor)
  const { buffer } = await file.read(Buffer.alloc(4), 0, 4, position).finally(() => file.close())
  if (buffer.toString('latin1') !== 'PK\x01\x02') return false
  zip.entryCount += 65_536
  return true
}

/**
 * Returns an upper bound on the number of objects and arrays, since brackets in strings count too.
 */
function countObjects(json: Buffer): number {
  let count = 0
  for (const byte of json) if (byte === 0x7b || byte === 0x5b) count++
  return count
}
