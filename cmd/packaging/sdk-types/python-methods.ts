import { type Description, isRepeatable } from './description.ts'

/** The method table of Python's `ApiClient`. @param openApi the text of openapi.json. */
export function pythonMethods(openApi: string): string {
  const { paths } = JSON.parse(openApi) as Description
  const calls = Object.entries(paths).flatMap(([path, { post }]) =>
    post ? { name: path.slice('/v1/'.length), post } : []
  )
  const lines = (some: typeof calls): string => some.map(({ name }) => `    "${name}",\n`).join('')
  return (
    '# `npm run gen` writes this file. Do not edit it.\n\nfrom typing import Literal\n\n' +
    `Method = Literal[\n${lines(calls)}]\n\n` +
    '# The methods that may be retried although their outcome is unknown.\n' +
    `REPEATABLE = {\n${lines(calls.filter(({ post }) => isRepeatable(post)))}}\n`
  )
}
