/** A key, sink, bot or webhook, as operators see it. */
export interface ShownCreation {
  readonly kind: string
  /** Identifies it among its kind. */
  readonly id: string
  readonly name: string
  /** Its creator, or whoever has taken it over. Empty for an operator. */
  readonly createdBy: string
  readonly state: 'active' | 'ending' | 'suspended'
  /** Undefined while it is active. */
  readonly suspendsAtMs: number | undefined
}

/**
 * The secrets that a feature stores. It must itself refuse those whose stamp names a suspended key.
 * Its methods resolve with `isPartial` while a set is down.
 */
export interface CreationSource {
  /** Lists what a user has created, directly or with one of these API keys. */
  of(
    uid: string,
    keyIds: readonly string[]
  ): Promise<{ creations: ShownCreation[]; isPartial: boolean }>
  /**
   * Suspends what a user has created directly, which needs no role. It never postpones that.
   * @param atMs when; undefined lifts the suspension.
   */
  suspend(uid: string, atMs: number | undefined): Promise<{ isPartial: boolean }>
  /** Lifts one suspension for good. Resolves with false if there is no such creation. */
  takeOver(kind: string, id: string, by: string): Promise<boolean>
}
