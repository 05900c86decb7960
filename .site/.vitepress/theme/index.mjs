import { useData } from 'vitepress'
import DefaultTheme from 'vitepress/theme'
import { h, onMounted, ref, watch } from 'vue'
import './style.css'

let diagrams = 0

/** A block of Mermaid. Only pages with a diagram load the library. */
const Diagram = {
  props: ['source'],
  setup(props) {
    const { isDark } = useData()
    const svg = ref('')
    async function draw() {
      const { default: mermaid } = await import('mermaid')
      mermaid.initialize({ startOnLoad: false, theme: isDark.value ? 'dark' : 'neutral' })
      const drawn = await mermaid.render(`diagram-${diagrams++}`, decodeURIComponent(props.source))
      svg.value = drawn.svg
    }
    onMounted(draw)
    watch(isDark, draw)
    return () => h('div', { class: 'diagram', innerHTML: svg.value })
  }
}

export default { extends: DefaultTheme, enhanceApp: ({ app }) => app.component('Diagram', Diagram) }
