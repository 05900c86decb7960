/** The part of `localStorage` and `sessionStorage` that the page uses. */
export type WebStorage = Pick<Storage, 'getItem' | 'setItem' | 'removeItem' | 'key' | 'length'>

/**
 * JSON values in the browser storage. No method throws. If the storage is blocked or full, values
 * remain in memory until the page is closed.
 */
export class BrowserStorage {
  readonly #open: () => WebStorage
  /** Changes that could not be written. An undefined value stands for a failed removal. */
  readonly #unwritten = new Map<string, unknown>()

  /**
   * @param open returns the storage. It may throw, as `localStorage` does if cookies are blocked
   */
  constructor(open: () => WebStorage) {
    this.#open = open
  }

  /** The storage itself, or undefined if it is blocked. */
  get raw(): WebStorage | undefined {
    try {
      return this.#open()
    } catch {
      return undefined
    }
  }

  /** Returns undefined if the value is missing or malformed. */
  get(key: string): unknown {
    if (this.#unwritten.has(key)) return this.#unwritten.get(key)
    try {
      return JSON.parse(this.#open().getItem(key) ?? '')
    } catch {
      return undefined
    }
  }

  /** @param value the value to store, or undefined to remove the key */
  set(key: string, value: unknown): void {
    this.#unwritten.set(key, value)
    try {
      // Remove the old value first, so that it does not survive if the storage is full.
      this.#open().removeItem(key)
      if (value !== undefined) this.#open().setItem(key, JSON.stringify(value))
      this.#unwritten.delete(key)
    } catch {
      // Ignore the failure, because the value is still kept in memory.
    }
  }
}

/** Values shared by all tabs. */
export const localValues = new BrowserStorage(() => localStorage)
/** Values that belong to this tab and survive a reload. */
export const tabValues = new BrowserStorage(() => sessionStorage)

/** Keys of `localValues`. public/theme.js also reads the theme. */
export const preferenceKeys = {
  theme: 'ringset theme',
  language: 'ringset language',
  layout: 'ringset layout',
  list: 'ringset list',
  foldedSections: 'ringset folded sections'
}
