import type { Script } from 'node:vm'

// Avoid `import`, which would eagerly load the parts of these modules that Node loads on demand.
const fs = process.getBuiltinModule('node:fs')
const vm = process.getBuiltinModule('node:vm')
const { createRequire } = process.getBuiltinModule('node:module')
const { crc32 } = process.getBuiltinModule('node:zlib')

const checksumBytes = 4

/**
 * Loads the CommonJS files of one folder, and caches the code that V8 has compiled for the next
 * process. A missing, damaged or read-only cache only costs time. The cache holds executable code,
 * so other users must not be able to write to it.
 */
export class CachingLoader {
  readonly #folder: string
  readonly #cacheFolder: string
  readonly #require: (id: string) => unknown
  readonly #modules = new Map<string, { exports: unknown }>()
  readonly #unsaved: { name: string; script: Script; key: number }[] = []
  /** The cache key. Compiled code is valid only for the same Node build and flags. */
  readonly #nodeKey = crc32(
    [
      process.version,
      fs.statSync(process.execPath).size,
      process.execArgv,
      process.env.NODE_OPTIONS
    ].join()
  )

  constructor(folder: string, cacheFolder: string) {
    this.#folder = folder
    this.#cacheFolder = cacheFolder
    const outer = createRequire(`${folder}/`)
    const require = (id: string) => (id.startsWith('./') ? this.load(id.slice(2)) : outer(id))
    this.#require = Object.assign(require, outer)
  }

  /** Returns a file's exports. */
  load(name: string): unknown {
    const known = this.#modules.get(name)
    if (known !== undefined) return known.exports
    const filename = `${this.#folder}/${name}`
    const source = fs.readFileSync(filename)
    const key = crc32(source, this.#nodeKey)
    const cachedData = this.#read(name, key)
    const code = `(function (exports, require, module, __filename, __dirname) {${source}\n})`
    const script = new vm.Script(code, { filename, cachedData })
    if (cachedData === undefined) this.#unsaved.push({ name, script, key })
    const module = { exports: {} }
    this.#modules.set(name, module)
    try {
      script.runInThisContext()(module.exports, this.#require, module, filename, this.#folder)
    } catch (error) {
      this.#modules.delete(name)
      throw error
    }
    return module.exports
  }

  /**
   * Writes the code cache for files that had none, including all functions that have run so far.
   */
  save(): void {
    try {
      for (const { name, script, key } of this.#unsaved.splice(0)) {
        fs.mkdirSync(this.#cacheFolder, { recursive: true, mode: 0o755 })
        const code = script.createCachedData()
        // Keep a larger cache entry, which another process may have written in the meantime.
        if ((this.#read(name, key)?.length ?? 0) >= code.length) continue
        const checksum = Buffer.alloc(checksumBytes)
        checksum.writeUInt32BE(crc32(code, key))
        fs.writeFileSync(this.#pathOf(name), Buffer.concat([code, checksum]), { mode: 0o644 })
      }
    } catch {
      // Ignore the error. The folder may be read-only, or its disk may be full.
    }
  }

  /**
   * Reads a cache entry and verifies its checksum, because V8 checks neither the cache nor the
   * source.
   */
  #read(name: string, key: number): Buffer | undefined {
    try {
      const file = fs.readFileSync(this.#pathOf(name))
      const code = file.subarray(0, -checksumBytes)
      return file.readUInt32BE(code.length) === crc32(code, key) ? code : undefined
    } catch {
      return undefined
    }
  }

  #pathOf(name: string): string {
    return `${this.#cacheFolder}/${name}.v8`
  }
}
