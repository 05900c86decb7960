import { Parser } from 'htmlparser2'

/**
 * Parses an XML document. Returns a function that gives the texts of the elements at a path, such
 * as `Error/Code`. Namespace prefixes are ignored.
 */
export function xmlTexts(document: Buffer): (path: string) => string[] {
  const found: { path: string; text: string }[] = []
  const open: typeof found = []
  const handlers = {
    onopentag(name: string): void {
      const local = name.slice(name.indexOf(':') + 1)
      open.push({ path: open.length === 0 ? local : `${open.at(-1)!.path}/${local}`, text: '' })
    },
    ontext(text: string): void {
      if (open.length > 0) open.at(-1)!.text += text
    },
    onclosetag: () => found.push(open.pop()!)
  }
  new Parser(handlers, { xmlMode: true }).end(document.toString())
  return wanted => found.flatMap(({ path, text }) => (path === wanted ? text : []))
}
