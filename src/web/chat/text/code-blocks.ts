/** Lines beyond this limit are not split. */
const maxLines = 5_000

const fence = /^(\s*)(`{3,})([^`]*)$/
/** Matches a code fence that follows text on the same line, as people sometimes type it. */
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

/** Splits a message into lines, starting each code block on its own line. */
export function linesOf(text: string): string[] {
  // Truncate runs of combining marks, which browsers normalise and draw in quadratic time.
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
 * Parses the code block that begins at line `start`. A single line does not form a block. Unlike in
 * CommonMark, text beside the backticks belongs to the code.
 * @param lineAt returns a line by index, or undefined past the end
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
