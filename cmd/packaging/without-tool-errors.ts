import type { Plugin } from 'esbuild'

/** Shrinks a bundle for devices by the error codes that only the CLI and the console raise. */
export const withoutToolErrors: Plugin = {
  name: 'without-tool-errors',
  setup: ({ onLoad }) =>
    onLoad({ filter: /tool-errors\.ts$/ }, () => ({ contents: 'export const toolErrors = {}' }))
}
