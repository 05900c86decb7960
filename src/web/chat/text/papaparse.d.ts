/* The published types of Papa Parse need those of Node.js, which the pages must not see. */
declare module 'papaparse' {
  interface Config {
    readonly delimiter: string
    readonly skipEmptyLines: 'greedy'
  }
  const papa: { parse(text: string, config: Config): { data: string[][] } }
  // biome-ignore lint/style/noDefaultExport: the library has one.
  export default papa
}
