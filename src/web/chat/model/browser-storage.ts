/** The part of `localStorage` and `sessionStorage` that the page uses. */
export type WebStorage = Pick<Storage, 'getItem' | 'setItem' | 'removeItem'>

/**
 * JSON values in the browser storage. No method throws. If the storage is blocked or full, values
 * remain in memory until the page is closed.
 */
export class BrowserStorage {
  readonly #open: () => WebStorage
  /** Values that could not be written. Undefined if the value could not be removed. */
  readonly #unwritten = new Map<string, unknown>()

  /** @param open may throw: with blocked cookies, even reading `localStorage` does */
  constructor(open: () => WebStorage) {
    this.#open = open
  }

  /** Undefined if the value is missing or malformed. */
  get(key: string): unknown {
    if (this.#unwritten.has(key)) return this.#unwritten.get(key)
    try {
      return JSON.parse(this.#open().getItem(key) ?? '')
    } catch {
      return undefined
    }
  }

  /** @param value undefined removes the key */
  set(key: string, value: unknown): void {
    this.#unwritten.set(key, value)
    try {
      // Removed first, so that a full storage does not keep the old value.
      this.#open().removeItem(key)
      if (value !== undefined) this.#open().setItem(key, JSON.stringify(value))
      this.#unwritten.delete(key)
    } catch {
      // The value remains in memory.
    }
  }
}

/** Shared by all tabs. */
export const localValues = new BrowserStorage(() => localStorage)
/** Belongs to this tab, and survives a reload. */
export const tabValues = new BrowserStorage(() => sessionStorage)

/** Keys of `localValues`. public/theme.js also reads the theme. */
export const preferenceKeys = {
  theme: 'ringset theme',
  language: 'ringset language',
  layout: 'ringset layout',
  list: 'ringset list',
  foldedSections: 'ringset folded sections'
}
