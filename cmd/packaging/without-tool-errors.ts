import type { Plugin } from 'esbuild'

/** Removes the error codes that only the CLI and the console raise from an SDK bundle. */
export const withoutToolErrors: Plugin = {
  name: 'without-tool-errors',
  setup: ({ onLoad }) =>
    onLoad({ filter: /tool-errors\.[jt]s$/ }, () => ({ contents: 'export const toolErrors = {}' }))
}
