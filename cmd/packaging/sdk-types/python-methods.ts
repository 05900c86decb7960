import type { Description } from './description.ts'

/** The method table of Python's `ApiClient`. @param openApi the text of openapi.json. */
export function pythonMethods(openApi: string): string {
  const { paths } = JSON.parse(openApi) as Description
  const lines = Object.entries(paths).flatMap(([path, { post }]) =>
    post ? `    "${path.slice('/v1/'.length)}",\n` : []
  )
  return (
    '# `npm run gen` writes this file. Do not edit it.\n\nfrom typing import Literal\n\n' +
    `Method = Literal[\n${lines.join('')}]\n`
  )
}
