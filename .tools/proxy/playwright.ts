import { requireTools } from './installed.ts'

export type * from 'playwright-core'

// Also used outside the integration tests. A static import would fail before this check.
requireTools()
export const { chromium, firefox } = await import('playwright-core')
