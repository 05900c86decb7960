/**
 * Removes the comments of protoc-gen-es that only repeat the declaration. A description from the
 * `.proto` file stays, on one line, because editors show it to the users of the SDK.
 */
export function compacted(code: string): string {
  return code
    .replaceAll(/\n?^( *)\/\*\*\n([\s\S]*?)\n *\*\/$/gm, (_, indent: string, body: string) => {
      const text = body
        .replaceAll(/^ *\* ?/gm, '')
        .replaceAll(/^(@generated from|Describes the (file|message|enum)|Use `create\().*/gm, '')
        .replaceAll(/\s+/g, ' ')
        .trim()
      return text === '' ? '' : `\n${indent}/** ${text} */`
    })
    .replaceAll(/\n\n(?= )/g, '\n')
}
