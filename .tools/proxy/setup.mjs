import { tsImport } from 'tsx/esm/api'

const { installTools } = await tsImport('./install.ts', import.meta.url)

/** Installs the tools from a process that cannot import TypeScript, such as Vitest's main one. */
export const setup = () => installTools()
