import { readFileSync } from 'node:fs'

const base = process.env.RINGSET_SITE_BASE ?? '/'

const titleOf = part => part.split('\n')[0]

/** The manuals of docs/README.md, with their sections and the links in those. */
const sidebar = readFileSync(new URL('../pages/contents.md', import.meta.url), 'utf8')
  .split(/^## /m)
  .slice(1)
  .map(manual => ({
    text: titleOf(manual),
    items: manual
      .split(/^### /m)
      .slice(1)
      .map(section => ({
        text: titleOf(section),
        collapsed: true,
        items: [...section.matchAll(/\[([^\]]+)\]\(([^)]+\.md)\)/g)].map(([, text, link]) => ({
          text: text[0].toUpperCase() + text.slice(1),
          link
        }))
      }))
  }))

const sdk = {
  text: 'SDK reference',
  items: [
    { text: 'For users and bots', link: '/sdk/client/' },
    { text: 'For back ends', link: '/sdk/backend/' }
  ]
}

/** The pages are written for GitHub: its anchors, its diagrams, and no templates of Vue. */
const markdown = {
  html: false,
  attrs: { disable: true },
  languageAlias: { hex: 'ini' },
  anchor: {
    slugify: heading =>
      heading
        .toLowerCase()
        .replaceAll(/[^\p{L}\p{N}\s_-]/gu, '')
        .replaceAll(' ', '-')
  },
  config({ renderer: { rules } }) {
    const { fence, code_inline } = rules
    rules.code_inline = (...given) => code_inline(...given).replace('<code', '<code v-pre')
    rules.fence = (tokens, at, ...rest) =>
      tokens[at].info === 'mermaid'
        ? `<Diagram source="${encodeURIComponent(tokens[at].content)}" />`
        : fence(tokens, at, ...rest)
  }
}

export default {
  title: 'ringset',
  description: 'A self-hosted instant-messaging cluster',
  base,
  srcDir: 'pages',
  outDir: 'dist',
  head: [['link', { rel: 'icon', href: `${base}icon.svg` }]],
  ignoreDeadLinks: 'localhostLinks',
  markdown,
  vite: { build: { chunkSizeWarningLimit: 4_000 } },
  themeConfig: {
    logo: '/icon.svg',
    nav: [
      { text: 'All pages', link: '/contents' },
      sdk,
      { text: 'Changelog', link: '/project/CHANGELOG' }
    ],
    sidebar: [...sidebar, sdk],
    outline: [2, 3],
    search: {
      provider: 'local',
      options: {
        detailedView: true,
        // Guides come first.
        miniSearch: {
          searchOptions: { boostDocument: id => (/\/(adr|sdk|project)\//.test(id) ? 0.3 : 1) }
        }
      }
    }
  }
}
