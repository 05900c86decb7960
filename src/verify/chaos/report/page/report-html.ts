/** Trusted HTML. All other text is escaped. */
export class Markup {
  readonly text: string

  constructor(text: string) {
    this.text = text
  }
}

export type Content = Markup | string | number | readonly Content[]

/**
 * Template tag. Escapes strings, so that names from a run cannot become markup, and rounds
 * numbers, which are coordinates and counts, to one decimal.
 */
export function html(parts: TemplateStringsArray, ...contents: readonly Content[]): Markup {
  return new Markup(String.raw({ raw: parts }, ...contents.map(markupOf)))
}

function markupOf(content: Content): string {
  if (content instanceof Markup) return content.text
  if (typeof content === 'number') return `${Math.round(content * 10) / 10}`
  if (typeof content !== 'string') return content.map(markupOf).join('')
  return content
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replaceAll('"', '&quot;')
}

export function table(columns: readonly string[], rows: readonly (readonly Content[])[]): Markup {
  const head = columns.map(title => html`<th>${title}</th>`)
  const body = rows.map(cells => html`<tr>${cells.map(cell => html`<td>${cell}</td>`)}</tr>\n`)
  return html`<table><thead><tr>${head}</tr></thead><tbody>${body}</tbody></table>`
}

/**
 * Formats a duration in a suitable unit. A no-break space keeps the number and its unit on one
 * line.
 */
export function duration(ms: number): string {
  if (ms >= 10_000) return `${(ms / 1_000).toFixed(0)}\u00a0s`
  if (ms >= 1_000) return `${(ms / 1_000).toFixed(1)}\u00a0s`
  return `${ms >= 10 || ms === 1 ? ms.toFixed(0) : ms.toFixed(1)}\u00a0ms`
}
