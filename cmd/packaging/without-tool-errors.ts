import type { Plugin } from 'esbuild'

/** Strips an SDK bundle of the error codes that only the CLI and the console raise. */
export const withoutToolErrors: Plugin = {
  name: 'without-tool-errors',
  setup: ({ onLoad }) =>
    onLoad({ filter: /tool-errors\.[jt]s$/ }, () => ({ contents: 'export const toolErrors = {}' }))
}
