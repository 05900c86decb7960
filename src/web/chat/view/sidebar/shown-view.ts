import { signal } from '@preact/signals'
import type { SearchRange } from '@ringset/sdk/client'
import { isNarrow, placeInAddress, returnToList } from '../page-state.ts'

type View =
  | { readonly kind: 'threads' | 'mentions' | 'saved' }
  | { readonly kind: 'later' }
  | { readonly kind: 'search'; readonly words: string; readonly range?: SearchRange }

/**
 * The view that replaces the conversation list. It stays visible while the user opens its items.
 */
export const sideView = signal<View | undefined>(undefined)

export function showView(view: View): void {
  sideView.value = view
  if (isNarrow.peek() && placeInAddress.peek()) returnToList()
}

export function closeView(): void {
  sideView.value = undefined
}
