/*
 * Node, React Native and the chat page have the extras from the start. The SDK's browser build
 * replaces this module with browser/extras-source.ts.
 */

import * as extras from './extras.ts'

export type Extras = typeof extras

export const includedExtras: Extras | undefined = extras

export const importExtras = async (): Promise<Extras> => extras
