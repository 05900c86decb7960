import { requireTools } from './installed.ts'

// Also used outside the integration tests. A static import would fail before this check.
requireTools()
export const { default: axe } = await import('axe-core')
