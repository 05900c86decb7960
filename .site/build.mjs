/**
 * `npm run docs:site`: builds `.site/dist` from `docs/` and the docstrings of the SDKs. The tools
 * have their own package, so that `npm ci` of the project does not install them.
 */
import {
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync
} from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { Application } from 'typedoc'
import { build } from 'vitepress'

const site = import.meta.dirname
const root = join(site, '..')
const docs = join(root, 'docs')
const pages = join(site, 'pages')

/** The place of a page in the site. The README of the project is its first page. */
function pageOf(file) {
  if (file === join(root, 'README.md')) return 'index.md'
  if (file === join(docs, 'README.md')) return 'contents.md'
  return relative(docs, file)
    .replace(/^\.\.\/(\.github\/)?/, 'project/')
    .replace('README', 'index')
}

const sources = [
  ...readdirSync(docs, { recursive: true }).map(name => join(docs, name)),
  ...['README.md', 'CHANGELOG.md', '.github/CONTRIBUTING.md', '.github/SECURITY.md'].map(name =>
    join(root, name)
  )
].filter(file => file.endsWith('.md'))

/** A link for the site. A linked file that is no page is published too; source code as text. */
function linkFor(source, text, target) {
  const [path, anchor] = target.split('#')
  const file = join(dirname(source), path)
  if (sources.includes(file)) return `[${text}](/${pageOf(file)}${anchor ? `#${anchor}` : ''})`
  if (statSync(file).isDirectory()) return text
  const name = relative(root, file).replace(/^\./, '')
  const copy = `/source/${name}${/\.(webp|png|svg|json)$/.test(name) ? '' : '.txt'}`
  cpSync(file, join(pages, 'public', copy))
  const published = copy.endsWith('.txt') || copy.endsWith('.json')
  return `[${text}](${published ? relative(dirname(`/${pageOf(source)}`), copy) : copy})`
}

function copyPages() {
  const fenceOrLink = /^```[\s\S]*?^```|\[([^\]]*)\]\((?!https?:|#)([^)\s]+)\)/gm
  for (const source of sources) {
    const page = join(pages, pageOf(source))
    const markdown = readFileSync(source, 'utf8').replace(fenceOrLink, (found, text, target) =>
      target === undefined ? found : linkFor(source, text, target)
    )
    mkdirSync(dirname(page), { recursive: true })
    writeFileSync(page, markdown)
  }
  cpSync(join(root, 'src/web/chat/public/icon.svg'), join(pages, 'public/icon.svg'))
}

async function writeSdkReference(name, entry, folder) {
  const typedoc = await Application.bootstrapWithPlugins({
    name,
    entryPoints: [join(root, entry)],
    tsconfig: join(root, 'tsconfig.build.json'),
    plugin: ['typedoc-plugin-markdown'],
    out: join(pages, 'sdk', folder),
    entryFileName: 'index',
    readme: 'none',
    sort: ['source-order'],
    disableSources: true,
    excludeExternals: true,
    skipErrorChecking: true,
    hidePageHeader: true,
    useCodeBlocks: true,
    indexFormat: 'table',
    parametersFormat: 'table'
  })
  const project = await typedoc.convert()
  if (project === undefined) throw new Error(`typedoc cannot read ${entry}`)
  await typedoc.generateOutputs(project)
}

rmSync(pages, { recursive: true, force: true })
copyPages()
await writeSdkReference('ringset/client', 'src/sdk/client/node/node.ts', 'client')
await writeSdkReference('ringset', 'src/sdk/backend/backend.ts', 'backend')
await build(site)
console.log('The site is in .site/dist. To see it: npx vite preview --outDir .site/dist')
