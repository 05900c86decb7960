/** The rows of docs/operate/security.md that follow from the declarations of the methods. */

import { getOption } from '@bufbuild/protobuf'
import { ServerApi, scope } from '@ringset/net/proto/api'
import { type DeclaredMethod, declaredMethods } from '../support/method-examples.ts'

/** Administrators and viewers are users too. */
const users = ['administrator', 'user', 'viewer']

/** The port, the principals and the operation, for each port that serves the method. */
function* cellsOf({ name, path, callers }: DeclaredMethod): Generator<[string, string]> {
  const needed = getOption(ServerApi.method[name], scope)
  const others = [
    ...(callers.includes('user') ? users : []),
    ...callers.filter(one => one === 'bot')
  ]
  const principals = [needed ? `\`${needed}\`` : 'each scope', ...others.sort()].join(', ')
  yield [`server API | ${principals}`, `POST /${path}`]
  if (name === 'sync') yield [`server API | ${principals}`, 'GET /events']
  if (callers.includes('page')) yield [`entry point | ${users.join(', ')}`, `POST /${path}`]
  if (callers.includes('administrator'))
    yield ['entry point | administrator', `POST /admin/${path}`]
}

export function withMethodPermissions(page: string): string {
  const cells = declaredMethods.flatMap(method => [...cellsOf(method)])
  const rows = [...Map.groupBy(cells, ([row]) => row)].map(
    ([row, all]) => `| ${row} | ${all.map(([, operation]) => `\`${operation}\``).join(', ')} |\n`
  )
  const table = /(declarations of the methods\. -->\n\n.*\n.*\n)(?:\|.*\n)*/
  return page.replace(table, (_, head) => head + rows.sort().join(''))
}
