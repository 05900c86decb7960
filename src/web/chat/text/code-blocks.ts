/** Lines beyond this limit are not split. */
const maxLines = 5_000

const fence = /^(\s*)(`{3,})([^`]*)$/
/** People also open a code block at the end of a sentence. */
const fenceAfterText = /^(\s*[^\s`>*-][^`]*)(```[\w+#]*)$/

/** A first line with only one of these names is a language tag. Anything else may be a command. */
const languages = new Set(
  `bash c c# c++ clojure cmake console cpp cs csharp css csv dart diff dockerfile elixir erlang go
  golang gradle graphql groovy haskell hcl html http ini java javascript js json json5 jsonc jsx
  julia kotlin kt latex log lua makefile markdown matlab md mermaid nginx objc objectivec ocaml
  patch perl php plaintext powershell proto protobuf ps1 py python r rb rs ruby rust scala scss sh
  shell sql svelte swift terraform tex text toml ts tsx txt typescript vue xml yaml yml zig
  zsh`.split(/\s+/)
)

/** The lines of a message. Each code block begins with a line of its own. */
export function linesOf(text: string): string[] {
  // A browser needs quadratic time to normalise or draw a run of combining marks.
  const lines = text.replace(/(\p{M}{2,30})\p{M}*/gu, '$1').split(/\r?\n/)
  if (lines.length > maxLines) lines.push(lines.splice(maxLines).join('\n'))
  const lastFence = lines.findLastIndex(line => line.trimEnd().endsWith('```'))
  for (let at = 0, added = 0; at < lastFence + added; at++) {
    const [, before, opening] = fenceAfterText.exec(lines[at]!) ?? []
    if (before) {
      lines.splice(at++, 1, before, opening!)
      added++
    }
    at = (codeAt(line => lines[line], at)?.end ?? at + 1) - 1
  }
  return lines
}

/**
 * The code block that begins with a line. A single line does not form a block. Unlike in
 * CommonMark, text beside the backticks belongs to the code.
 * @param lineAt undefined after the last line
 */
export function codeAt(lineAt: (line: number) => string | undefined, start: number) {
  const [, indent = '', marks, rest = ''] = fence.exec(lineAt(start)!) ?? []
  if (!marks || lineAt(start + 1) === undefined) return undefined
  const lines: string[] = []
  let end = start + 1
  for (let line = lineAt(end); line !== undefined; line = lineAt(end)) {
    end++
    const own = line.slice(Math.min(indent.length, line.length - line.trimStart().length))
    const isLast = own.trimEnd().endsWith(marks)
    const code = isLast ? own.trimEnd().slice(0, -marks.length) : own
    if (!isLast || code.trim() !== '') lines.push(code)
    if (isLast) break
  }
  const first = rest.trim()
  const language = lines.length > 0 && languages.has(first.toLowerCase()) ? first : undefined
  const text = (language || first === '' ? lines : [rest, ...lines]).join('\n')
  return { block: { kind: 'code' as const, text, language }, end }
}

/** Whether a text ends inside an open code fence. */
export function endsInCodeBlock(text: string): boolean {
  return text.split(/`{3,}/).length % 2 === 0
}

/** Like `endsInCodeBlock`, but including inline code. */
export function endsInCode(text: string): boolean {
  const line = text.slice(text.lastIndexOf('\n') + 1)
  return endsInCodeBlock(text) || line.split(/(?<!`)`(?!`)/).length % 2 === 0
}
