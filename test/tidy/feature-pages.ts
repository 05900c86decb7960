/** The tables in the documentation whose rows come from the READMEs of the features. */

import { dirname, join, relative } from 'node:path'
import { nodeFeatures } from '@ringset/features/node'
import { readText } from './files.ts'

const folderOf = (feature: string): string => `src/features/${feature}`
const readmeOf = (feature: string): string => readText(`${folderOf(feature)}/README.md`)

/** The rows of the table below a heading, with links that work from the page. */
const rowsBelow =
  (heading: string) =>
  (feature: string, page: string): string[] => {
    const section = readmeOf(feature)
      .split(/^## /m)
      .find(text => text.startsWith(`${heading}\n`))
    const fromPage = (target: string) => relative(dirname(page), join(folderOf(feature), target))
    const rows = section?.match(/^\|.*/gm)?.slice(2) ?? []
    return rows.map(row => row.replaceAll(/(?<=\]\()\.[^)]*/g, fromPage))
  }

const sources: Record<string, (feature: string, page: string) => string[]> = {
  'docs/reference/cli.md': rowsBelow('Commands'),
  'docs/operate/security.md': rowsBelow('Permissions'),
  'src/features/README.md': feature => [
    `| \`${feature}/\` | [${/^# (.*)/.exec(readmeOf(feature))![1]}](${feature}/README.md) |`
  ]
}

/** The path and the current text of each such page. */
export function featurePages(): [path: string, text: string][] {
  return Object.entries(sources).map(([page, rowsOf]) => {
    const rows = nodeFeatures.flatMap(({ name }) => rowsOf(name, page)).map(row => `${row}\n`)
    const table = /(feature's README\. -->\n\n.*\n.*\n)(?:\|.*\n)*/
    return [page, readText(page).replace(table, (_, head) => head + rows.join(''))]
  })
}
