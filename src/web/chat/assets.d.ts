/** Vite copies the file into the page's assets. */
declare module '*?url' {
  const url: string
  // biome-ignore lint/style/noDefaultExport: Vite defines this module.
  export default url
}

/** Vite bundles the module as the script of a worker. */
declare module '*?worker&url' {
  const url: string
  // biome-ignore lint/style/noDefaultExport: Vite defines this module.
  export default url
}
