import { type Item, mayShow, type Viewer } from './rules.ts'

/** A marker is a single search term that is also valid in a uid, a file name and a reaction. */
const markerPattern = /zq\d{5}x/g
/** Bytes in JSON, and page tokens. */
const base64Pattern = /[\w+/-]{11,}/g
/** Secrets are found by this many of their last characters. */
const tailLength = 16
const tailPattern = new RegExp(`[\\w-]{${tailLength}}(?![\\w-])`, 'g')

/** Gives each item of data a unique marker, and finds markers in all that a viewer receives. */
export class Markers {
  /** Keyed by marker. */
  readonly items = new Map<string, Item>()
  /** One line for each viewer, operation and kind of data that the rules do not allow. */
  readonly leaks = new Set<string>()
  readonly #seen = new Map<Viewer, Set<Item>>()

  /** Returns the marker for a new item. */
  mark(item: Item): string {
    const marker = `zq${`${this.items.size}`.padStart(5, '0')}x`
    this.items.set(marker, item)
    return marker
  }

  /** Uses a secret that the cluster has chosen as the marker of an item. */
  adopt(secret: string, item: Item): void {
    this.items.set(secret.slice(-tailLength), item)
  }

  /** The items whose markers are in these bytes, plain or in Base64. */
  find(bytes: Buffer): Item[] {
    const text = bytes.toString('latin1')
    const decoded = (text.match(base64Pattern) ?? []).map(run => fromBase64(run))
    const markers = [text, ...decoded].join(' ').match(markerPattern) ?? []
    const found = [...markers, ...(text.match(tailPattern) ?? [])]
    return found.flatMap(marker => this.items.get(marker) ?? [])
  }

  /** @param source the port and the operation, for the report. */
  examine(viewer: Viewer, source: string, bytes: Buffer): void {
    const seen = this.seenBy(viewer)
    for (const item of this.find(bytes)) {
      seen.add(item)
      if (mayShow(viewer, item)) continue
      const where = item.place ? ` in ${item.place.name}` : ''
      this.leaks.add(`${viewer.name} gets by ${source}: ${item.era} ${item.label}${where}`)
    }
  }

  seenBy(viewer: Viewer): Set<Item> {
    if (!this.#seen.has(viewer)) this.#seen.set(viewer, new Set())
    return this.#seen.get(viewer)!
  }
}

/** Node accepts both alphabets, with or without padding. */
const fromBase64 = (run: string): string => Buffer.from(run, 'base64').toString('latin1')
