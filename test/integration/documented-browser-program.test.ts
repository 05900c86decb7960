import { build } from 'esbuild'
import { expect, it, onTestFinished } from 'vitest'
import { launchBrowser } from '../support/browser.ts'
import { TestCluster } from '../support/test-cluster.ts'
import { blocks, readText, root } from '../tidy/files.ts'

it('the program for browsers in docs/build/client.md connects on a page of the entry point', async () => {
  const browser = await launchBrowser()
  onTestFinished(() => browser.close())
  const cluster = await TestCluster.startSmall()
  onTestFinished(() => cluster.close())
  const entry = (await cluster.status()).entries[0]!.url.replace(/\/$/, '')

  const [, section = ''] = readText('docs/build/client.md').split(/^#+ Browsers$/m)
  const text = blocks(section, 'ts')[0]!.replaceAll('http://127.0.0.1:7080', entry)
  const [imports = ''] = /^import .*$/m.exec(text) ?? []
  const contents = `${imports}
    const show = console.log
    const showUnsent = console.log
    globalThis.state = (async () => {${text.replace(imports, '')}
      return client.status.state
    })()`
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: root, loader: 'ts' },
    bundle: true,
    platform: 'browser',
    write: false
  })
  const page = await browser.newPage()
  await page.goto(entry)
  await page.evaluate(outputFiles[0]!.text)
  expect(await page.evaluate('state')).toBe('connected')
})
