import { parseWithLongNumbers } from '@ringset/base/input'

/**
 * Like `parseWithLongNumbers`, but accepts a byte order mark, and raw control characters in
 * strings. Slack does too, and shell scripts rely on it when they insert a command's output.
 */
export function parseSlackJson(json: string): unknown {
  let isInString = false
  const strict = json.trimStart().replace(/\\.|"|\p{Cc}/gu, found => {
    if (found === '"') isInString = !isInString
    return isInString && found < ' ' ? JSON.stringify(found).slice(1, -1) : found
  })
  return parseWithLongNumbers(strict)
}
