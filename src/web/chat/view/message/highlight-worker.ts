import { common, createLowlight } from 'lowlight'

export interface Code {
  readonly language: string
  readonly text: string
}

/** A piece of code and its highlight.js classes. */
export type Piece = readonly [text: string, classes: string]

/** Code with more pieces than this is not highlighted. */
const maxPieces = 5_000

const lowlight = createLowlight(common)
type Nodes = ReturnType<typeof lowlight.highlight>['children']

function piecesOf(nodes: Nodes, classes = ''): Piece[] {
  return nodes.flatMap((node): Piece[] => {
    if (node.type === 'text') return [[node.value, classes]]
    if (node.type !== 'element') return []
    return piecesOf(node.children, (node.properties.className as string[]).join(' '))
  })
}

addEventListener('message', ({ data: { language, text } }: MessageEvent<Code>) => {
  const isKnown = lowlight.registered(language)
  const pieces = isKnown ? piecesOf(lowlight.highlight(language, text).children) : []
  postMessage(pieces.length > maxPieces ? [] : pieces)
})
postMessage([])
