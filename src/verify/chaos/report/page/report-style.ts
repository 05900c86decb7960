import { html } from './report-html.ts'

/** The report's style sheet, which supports dark mode and narrow screens. */
export const pageStyle = html`
:root { color-scheme: light dark; --soft: light-dark(#5a6270, #a2abb9); --line: light-dark(#d8dce3, #363c47) }
body { font: 15px/1.5 system-ui, sans-serif; max-width: 1072px; margin: 2rem auto; padding: 0 1rem; overflow-wrap: anywhere }
h2 { margin: 2rem 0 .5rem; font-size: 1.2rem }
section { border-left: .4rem solid; padding: .1rem 1rem }
section h2 { margin: 0; text-transform: uppercase }
p { margin: .2rem 0 }
td p, dt, th, footer { color: var(--soft); font-size: .85rem }
.pass { color: light-dark(#1d7a46, #5cc98d) }
.fail { color: light-dark(#b3261e, #f2736b) }
.inconclusive, .interrupted, .unknown, .too { color: light-dark(#8a6100, #e0a538) }
section p { color: CanvasText }
dl { display: grid; grid-template-columns: repeat(auto-fill, minmax(190px, 1fr)); gap: .7rem 1.2rem }
dd { margin: 0; font-weight: 600 }
table { border-collapse: collapse; width: 100% }
th, td { text-align: left; vertical-align: top; padding: .4rem .9rem .4rem 0; border-bottom: 1px solid var(--line) }
th { overflow-wrap: normal }
td:nth-child(-n+2) { white-space: nowrap }
.wide { overflow-x: auto }
svg { width: 100%; min-width: 640px }
svg text { font-size: 11px; fill: var(--soft) }
svg .title { font-weight: 600; fill: CanvasText }
svg .inside { fill: #fff }
.grid { stroke: var(--line) }
.leader { fill: #2f5d9e }
.leaderless { fill: #b07a12 }
.minority { fill: #b3261e }
.log { fill: #8a93a120 }
.client { fill: #2563ab }
.hop, .commit { fill: none; stroke: #8a93a1; stroke-width: 1.4 }
.commit { stroke: #1f8a55; stroke-width: 2.2 }
svg .step { fill: CanvasText }
h3 { margin: 1.5rem 0 .3rem; font-size: 1rem }
.fault { fill: #e0a53840 }
polyline { fill: none; stroke-width: 1.8 }
polyline.due { stroke: #8a93a1 }
polyline.acked { stroke: #2563ab }
polyline.delivered { stroke: #1f8a55 }
polyline.slowest { stroke: #c2410c }
text.acked { fill: #2563ab }
text.delivered { fill: #1f8a55 }
text.slowest { fill: #c2410c }
`
